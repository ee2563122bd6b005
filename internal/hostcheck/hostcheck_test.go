package hostcheck

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
)

func TestCommonNameCountsOnlyWithoutDNSNames(t *testing.T) {
	for _, test := range []struct {
		common string
		names  []string
		host   string
		ok     bool
	}{
		{"a.test", nil, "A.test", true},
		{"*.a.test", nil, "b.a.test", true},
		{"a.test", nil, "b.test", false},
		{"a.test", []string{"b.test"}, "a.test", false},
		{"a.test", []string{"b.test"}, "b.test", true},
		{"127.0.0.1", nil, "127.0.0.1", false},
		{"", nil, "", false},
	} {
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: test.common}, DNSNames: test.names}
		if err := Verify(cert, test.host); (err == nil) != test.ok || len(cert.DNSNames) != len(test.names) {
			t.Errorf("%+v: %v, names %q", test, err, cert.DNSNames)
		}
	}
}

func TestCommonNameNeedsAChainThatAllowsIt(t *testing.T) {
	for _, test := range []struct {
		common, host, permitted, excluded string
		ok                                bool
	}{
		{"b.a.test", "B.a.test.", "x.test A.test", "c.a.test", true},
		{"*.a.test", "b.a.test", ".a.test", "", true},
		{"a.test", "a.test", ".a.test", "", false},
		{"ba.test", "ba.test", "a.test", "", false},
		{"A.test", "a.test.", "test", "a.test", false},
		{"*.a.test", "b.a.test", "", "b.a.test", false},
	} {
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: test.common}}
		ca := &x509.Certificate{PermittedDNSDomains: strings.Fields(test.permitted), ExcludedDNSDomains: strings.Fields(test.excluded)}
		chains := [][]*x509.Certificate{{cert, ca, {}}, {cert, {}, ca}, {cert, {}}}
		if err := VerifyChains(cert, chains[:2], test.host); (err == nil) != test.ok {
			t.Errorf("%+v: %v", test, err)
		}
		if err := VerifyChains(cert, chains, test.host); err != nil {
			t.Errorf("%+v, with an unconstrained chain: %v", test, err)
		}
	}
}
