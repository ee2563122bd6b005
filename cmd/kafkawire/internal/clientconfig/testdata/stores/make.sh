#!/usr/bin/env bash
# Makes the stores in this folder with keytool and openssl, and has Kafka's Java client judge them.
# The keys protect nothing. CLASSPATH needs kafka-clients and slf4j-api.
set -euo pipefail
cd "$(dirname "$0")"
here=$PWD work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

issue() { # issue FILE COMMON_NAME OPTION...
  openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:"${curve:-P-256}" -nodes -days 36500 \
    -subj "/CN=$2" -keyout "$1.key" -out "$1.crt" "${@:3}" 2>/dev/null
}
by() { echo -CA "$1.crt" -CAkey "$1.key"; }
ca=(-addext basicConstraints=critical,CA:true) named=(-addext subjectAltName=DNS:localhost,IP:127.0.0.1)
issue brokers brokers "${ca[@]}"
issue users users "${ca[@]}"
issue team team "${ca[@]}" $(by users)
issue negative negative "${ca[@]}" -set_serial -5
curve=brainpoolP256r1 issue brainpool brainpool "${ca[@]}"
issue user user "${named[@]}" $(by team)
issue spare spare
issue broker broker "${named[@]}" $(by brokers)
issue common localhost $(by brokers)
issue numeric 127.0.0.1 $(by brokers)
issue elsewhere localhost -addext subjectAltName=DNS:other.test,IP:127.0.0.2 $(by brokers)
issue impostor impostor "${named[@]}" $(by users)
for name in broker common numeric elsewhere impostor user; do cat $name.key $name.crt > $name.pem; done
cat team.crt users.crt > chain.crt
cat negative.crt brokers.crt > trust.pem
cp users.crt users.pem

bundle() { openssl pkcs12 -export -in user.crt -inkey user.key -name user -passout pass:hunter2 -out "$@"; }
trust() { keytool -importcert -noprompt -storepass hunter2 -keystore "$1" -alias "$2" -file "$2.crt" "${@:3}"; }
copy() { keytool -importkeystore -noprompt -srcstorepass hunter2 -deststorepass hunter2 -srckeystore "$1" -destkeystore "${@:2}"; }
lock() { { openssl pkcs8 -topk8 -in user.key -passout pass:hunter2 "${@:2}"; cat user.crt team.crt; } > "$1"; }
legacy=-J-Dkeystore.pkcs12.legacy

bundle key.p12 -certfile chain.crt
bundle key-legacy.p12 -certfile chain.crt -legacy -caname team -caname users
bundle key-nomac.p12 -certfile chain.crt -nomac -certpbe PBE-SHA1-3DES
bundle key-plain.p12 -certfile chain.crt -certpbe NONE -keypbe PBE-SHA1-3DES
bundle key-own.p12 -certfile chain.crt -nomac -certpbe NONE -passout pass:hunter3
bundle bare.p12 -certfile chain.crt -keypbe NONE
bundle bare-legacy.p12 -certfile chain.crt -legacy -keypbe NONE
bundle unmarked.p12 -nokeys -in brokers.crt
bundle spare -in spare.crt -inkey spare.key -name spare
bundle issuer.p12 -certfile team.crt
trust issuer.p12 users
for name in negative brainpool brokers; do
  trust trust.p12 $name
  trust trust.jks $name -storetype JKS
done
trust trust-legacy.p12 brokers $legacy
trust trust-latin1.jks brokers -storetype JKS -storepass hunterä
trust trust-nomac.p12 brokers -J-Dkeystore.pkcs12.{macAlgorithm,certProtectionAlgorithm}=NONE
copy spare both.p12
copy key.p12 both.p12
trust both.p12 brokers
copy both.p12 both.jks -deststoretype JKS
copy both.p12 both-legacy.p12 $legacy
copy key.p12 one-legacy.p12 $legacy
trust one-legacy.p12 brokers $legacy
copy key.p12 key-own.jks -deststoretype JKS -srcalias user -destkeypass hunter3
lock key-3des.pem -v1 PBE-SHA1-3DES
lock key-rc2.pem -v1 PBE-SHA1-RC2-128 -provider legacy -provider default

cases() {
  local t=ssl.truststore k=ssl.keystore pem='ssl.truststore.type=PEM ssl.truststore.location=trust.pem'
  echo "$pem"
  echo "$pem ssl.endpoint.identification.algorithm="
  echo "$t.location=trust-latin1.jks $t.password=hunterä"
  for store in *.p12 *.jks; do
    echo "$t.location=$store"
    echo "$t.location=$store $t.password=hunter2"
    echo "$t.location=$store $t.password=hunter4"
    echo "$pem $k.location=$store $k.password=hunter2"
    echo "$pem $k.location=$store $k.password=hunter4"
  done
  for password in hunter2 hunter3; do
    for store in key-own.*; do echo "$pem $k.location=$store $k.password=hunter2 ssl.key.password=$password"; done
    for store in key-*.pem; do echo "$pem $k.location=$store $k.type=PEM ssl.key.password=$password"; done
  done
}
cases | java "$here/Judge.java" > verdicts.tsv
cp ./*.pem ./*.p12 ./*.jks verdicts.tsv "$here"
