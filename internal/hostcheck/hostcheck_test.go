package hostcheck

import (
	"crypto/x509"
	"crypto/x509/pkix"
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
