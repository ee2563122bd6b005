package keystore

import (
	"bytes"
	"crypto/x509/pkix"
	"encoding/asn1"
	"runtime"
	"testing"
)

func algorithmOf[T any](id asn1.ObjectIdentifier, parameters T) pkix.AlgorithmIdentifier {
	return pkix.AlgorithmIdentifier{Algorithm: id, Parameters: asn1.RawValue{FullBytes: marshal(parameters)}}
}

func TestClaimedCostIsRefusedBeforeItIsPaid(t *testing.T) {
	pbes2, scrypt := asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}, asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 11591, 4, 11}
	aes := algorithmOf(asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 1, 42}, make([]byte, 16))
	explicit := func(der []byte) asn1.RawValue {
		return asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: der}
	}
	for name, a := range map[string]pkix.AlgorithmIdentifier{
		"3DES":   algorithmOf(asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 1, 3}, derivation{Iterations: 1 << 30}),
		"PBKDF2": algorithmOf(pbes2, scheme{algorithmOf(oidPBKDF2, derivation{Iterations: 1 << 30}), aes}),
		"scrypt": algorithmOf(pbes2, scheme{algorithmOf(scrypt, derivation{Iterations: 1 << 18, Size: 8, Parallel: 1}), aes}),
	} {
		key := marshal(protected{a, make([]byte, 32)})
		if _, err := DecryptKey(key, "password", nil); err != errCost {
			t.Errorf("%s key: %v", name, err)
		}
		safes := marshal([]octets{{oidData, marshal([]item{{Type: oidEncryptedKey, Value: explicit(key)}})}})
		if _, err := Read(withMAC(safes, "password"), "password", ""); err != errCost {
			t.Errorf("%s key in a store: %v", name, err)
		}
	}
	var file pfx
	parses(withMAC(marshal([]item{}), ""), &file)
	file.MAC.Iterations = 1 << 30
	if _, err := Read(marshal(file), "password", ""); err != errCost {
		t.Errorf("MAC: %v", err)
	}
}

func TestMillionEmptySafesCostNoMemory(t *testing.T) {
	data := withMAC(marshal(asn1.RawValue{Tag: asn1.TagSequence, IsCompound: true, Bytes: bytes.Repeat([]byte{0x30, 0}, 1e6)}), "")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Read(data, "", "")
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err != errStructure || used > 8<<20 {
		t.Errorf("%d bytes allocated, error %v", used, err)
	}
}
