package hostcheck

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

func TestOnlyTheLastCommonNameCounts(t *testing.T) {
	cn := asn1.ObjectIdentifier{2, 5, 4, 3}
	unit := asn1.ObjectIdentifier{2, 5, 4, 11}
	// Package x509 parses a UniversalString like this since Go 1.27, and refused it before.
	universal := asn1.RawValue{Tag: 28, Bytes: []byte("\x00\x00\x00o\x00\x00\x00t\x00\x00\x00h\x00\x00\x00e\x00\x00\x00r")}
	for _, test := range []struct {
		subject pkix.RDNSequence
		ok      bool
	}{
		{pkix.RDNSequence{{{Type: cn, Value: "localhost"}}, {{Type: cn, Value: universal}}}, false},
		{pkix.RDNSequence{{{Type: cn, Value: "localhost"}}, {{Type: cn, Value: nil}}}, false},
		{pkix.RDNSequence{{{Type: cn, Value: "localhost"}}, {{Type: cn, Value: "other"}}}, false},
		{pkix.RDNSequence{{{Type: cn, Value: universal}}, {{Type: cn, Value: "localhost"}}}, true},
		{pkix.RDNSequence{{{Type: cn, Value: "localhost"}}, {{Type: unit, Value: universal}}}, true},
	} {
		cert := new(x509.Certificate)
		cert.Subject.FillFromRDNSequence(&test.subject)
		if err := Verify(cert, "localhost"); (err == nil) != test.ok {
			t.Errorf("Verify of %v: %v", cert.Subject.Names, err)
		}
		if err := VerifyChains(cert, [][]*x509.Certificate{{cert, {}}}, "localhost"); (err == nil) != test.ok {
			t.Errorf("VerifyChains of %v: %v", cert.Subject.Names, err)
		}
	}
}
