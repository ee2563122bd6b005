// Encryption by passwords (RFC 8018): the parameters are read here, and libraries do the work.

package keystore

import (
	"crypto"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"
	"strings"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

const maxIterations = 5_000_000 // as in Java

var (
	errCost = errors.New("damaged: checking the password would take over 5,000,000 iterations or 128 MiB")

	oidPBKDF2     = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}
	oidPBMAC1     = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 14}
	oidHMACSHA256 = asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 9}
	oidX509       = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 22, 1}

	hashes = map[string]func() hash.Hash{"": sha1.New, "1.2.840.113549.2.7": sha1.New, oidHMACSHA256.String(): sha256.New, "1.2.840.113549.2.11": sha512.New}
)

// protected is encrypted data or a MAC.
type protected struct {
	Algorithm pkix.AlgorithmIdentifier
	Bytes     []byte
}

// scheme has the parameters of PBES2 or PBMAC1.
type scheme struct{ KDF, Cipher pkix.AlgorithmIdentifier }

// derivation has the parameters of PBKDF2, scrypt, or the older schemes.
type derivation struct {
	Salt       []byte
	Iterations int64
	Size       int64                    `asn1:"optional"` // of the key, or of scrypt's blocks
	Parallel   int64                    `asn1:"optional"` // only for scrypt
	Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
}

func parameters(a pkix.AlgorithmIdentifier) (s scheme, d derivation) {
	if parses(a.Parameters.FullBytes, &s) {
		a = s.KDF
	}
	parses(a.Parameters.FullBytes, &d) // the libraries report what is malformed
	return s, d
}

// tooCostly reports whether an algorithm claims more time or memory than any real file needs.
func tooCostly(a pkix.AlgorithmIdentifier) bool {
	_, d := parameters(a)
	return d.Iterations > maxIterations || float64(d.Iterations)*float64(d.Size)*float64(d.Parallel) > 1<<20
}

// decryptPBES2 returns the plaintext with its padding, or nil for other algorithms.
func decryptPBES2(p protected, password string) (plain []byte) {
	s, d := parameters(p.Algorithm)
	h := hashes[d.Hash.Algorithm.String()]
	for _, c := range []pkcs8.Cipher{pkcs8.AES128CBC, pkcs8.AES192CBC, pkcs8.AES256CBC} {
		if h != nil && s.KDF.Algorithm.Equal(oidPBKDF2) && s.Cipher.Algorithm.Equal(c.OID()) {
			key, _ := pbkdf2.Key(h, password, d.Salt, int(d.Iterations), c.KeySize())
			plain, _ = c.Decrypt(key, s.Cipher.Parameters.Bytes, p.Bytes)
		}
	}
	return plain
}

// DecryptKey decrypts a key in PKCS#8. The library for the ciphers that Java uses reads keys only
// in a store, so DecryptKey needs a certificate to make one. Any will do.
func DecryptKey(der []byte, password string, cert *x509.Certificate) (key crypto.PrivateKey, err error) {
	defer catchDamage(&err)
	const advice = "make a copy with openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES, which Kafka's tools read too"
	if p := new(protected); !parses(der, p) {
		return nil, errors.New("the encrypted key is damaged, or not in PKCS#8: " + advice)
	} else if tooCostly(p.Algorithm) {
		return nil, errCost
	}
	bag := func(kind asn1.ObjectIdentifier, value []byte) item {
		return item{Type: kind, Value: asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: value}}
	}
	bags := []item{bag(oidEncryptedKey, der), bag(oidCertificate, marshal(octets{oidX509, cert.Raw}))}
	if key, _, err = pkcs12.Decode(withMAC(marshal([]octets{{oidData, marshal(bags)}}), password), password); err == nil {
		return key, nil
	}
	switch key, other := pkcs8.ParsePKCS8PrivateKey(der, []byte(password)); { // knows scrypt and more ciphers
	case other == nil:
		return key, nil
	case strings.Contains(err.Error(), "x509:"):
		return nil, fmt.Errorf("want an RSA, EC or Ed25519 key: %w", err)
	case strings.Contains(err.Error(), "not supported") && !strings.Contains(other.Error(), "password"):
		return nil, fmt.Errorf("the key's encryption is not supported: %s", advice)
	}
	return nil, errKeyPassword
}

// withMAC returns a store of some safes. The library takes a password only for a store with a MAC.
// This one protects nothing, and never leaves the process.
func withMAC(safes []byte, password string) []byte {
	algorithm := func(id asn1.ObjectIdentifier, parameters []byte) pkix.AlgorithmIdentifier {
		return pkix.AlgorithmIdentifier{Algorithm: id, Parameters: asn1.RawValue{FullBytes: parameters}}
	}
	d := derivation{Salt: make([]byte, 16), Iterations: 1, Size: sha256.Size, Hash: algorithm(oidHMACSHA256, nil)}
	key, _ := pbkdf2.Key(sha256.New, password, d.Salt, 1, sha256.Size)
	mac := hmac.New(sha256.New, key)
	mac.Write(safes)
	file := pfx{Version: 3, Safes: octets{oidData, safes}}
	file.MAC.Digest = protected{algorithm(oidPBMAC1, marshal(scheme{algorithm(oidPBKDF2, marshal(d)), d.Hash})), mac.Sum(nil)}
	return marshal(file)
}

func marshal[T any](v T) []byte {
	der, _ := asn1.Marshal(v) // can't fail for the types of this package
	return der
}
