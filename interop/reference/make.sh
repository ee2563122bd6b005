#!/usr/bin/env bash
# Writes the reference data with Kafka's own classes. Needs a JDK 25 and Maven 3.10.
#
#   make.sh ROOT SEED    writes below ROOT/testdata and ROOT/fastcodec/testdata
set -euo pipefail

releases=(3.9.1 4.0.2 4.1.2 4.2.2 4.3.1 4.4.0) # oldest first
newest=${releases[${#releases[@]} - 1]}

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=${1:?usage: make.sh ROOT SEED} seed=${2:?usage: make.sh ROOT SEED}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
out=$work/staged/testdata/vectors
mkdir -p "$out" "$work/staged/fastcodec/testdata" "$root"

run() { # run RELEASE PROGRAM ARGUMENT...
  java --enable-native-access=ALL-UNNAMED -Xmx2g -XX:TieredStopAtLevel=1 -cp "$work/$1:$(<"$work/$1.classpath")" "${@:2}"
}

merge() { # merge NAME
  run "$newest" Merge "$out/$1.jsonl.gz" "${releases[@]/#/$work/$1-}"
}

jars=()
for release in "${releases[@]}"; do
  echo "Kafka $release"
  profile='!topics' programs=("$here"/src/{Vectors,Verdicts,Refusals}.java)
  if [[ $release == "$newest" ]]; then profile=topics programs=("$here"/src/*.java); fi
  mvn -q -B -f "$here/pom.xml" -P "$profile" -Dkafka="$release" validate dependency:build-classpath -Dmdep.outputFile="$work/$release.classpath"
  javac -J-XX:TieredStopAtLevel=1 --release 25 -d "$work/$release" -sourcepath "$here/src" -cp "$(<"$work/$release.classpath")" "${programs[@]}"
  jars+=("$release=$(tr : '\n' <"$work/$release.classpath" | grep "kafka-clients-$release.jar")")
  run "$release" Vectors "$work/vectors-$release" "$release" "$seed"
done
merge vectors

for release in "${releases[@]}"; do
  requests=("$out/vectors.jsonl.gz")
  if [[ $release == "$newest" ]]; then requests+=("$here"/../../testdata/captures/*.jsonl.gz); fi
  run "$release" Verdicts "$work/verdicts-$release" "$release" "$seed" "$out/vectors.jsonl.gz"
  run "$release" Refusals "$work/refusals-$release" "$release" "${requests[@]}"
done
merge verdicts
merge refusals

run "$newest" Embedded "$out" "$seed"
run "$newest" RecordBuffers "$out/records.jsonl.gz" "$seed"
run "$newest" Facts "$work/staged" "$here" "${jars[@]}"

# Only a complete set replaces the old files.
cp -R "$work/staged/." "$root"
echo "wrote $root/testdata with seed $seed"
