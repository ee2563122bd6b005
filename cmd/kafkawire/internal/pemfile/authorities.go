package pemfile

import (
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"strings"
)

// Skipped has an error for each certificate of a store that is whole, but that Go can't parse, as for its
// curve. Bundles have such CAs beside the one that is needed, and Java and librdkafka work with them.
type Skipped []error

// Append parses a certificate, and appends it to certs or to s. It fails if the certificate isn't whole.
func (s *Skipped) Append(certs []*x509.Certificate, der []byte) ([]*x509.Certificate, error) {
	cert, err := x509.ParseCertificate(der)
	if err == nil {
		return append(certs, cert), nil
	}
	subject, whole := subjectOf(der)
	if !whole {
		return certs, err
	}
	*s = append(*s, fmt.Errorf("%.120q (%.200s)", subject, err))
	return certs, nil
}

// Note adds the first few skipped certificates to an error that their absence may have caused.
func (s Skipped) Note(err error) error {
	const most = 3
	if len(s) == 0 {
		return err
	}
	var names []string
	for _, reason := range s[:min(len(s), most)] {
		names = append(names, reason.Error())
	}
	if len(s) > most {
		names = append(names, fmt.Sprintf("and %d more", len(s)-most))
	}
	return fmt.Errorf("%w; skipped as unreadable: %s", err, strings.Join(names, ", "))
}

// Explain is like Note for the result of a handshake. It changes only the error for an unknown CA.
func (s Skipped) Explain(err error) error {
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return s.Note(err)
	}
	return err
}

// attributeSET is a part of a certificate's subject. Package asn1 reads a type with that suffix as a SET.
type attributeSET []struct{ Type, Value asn1.RawValue }

// subjectOf returns the values in a certificate's subject. It checks only the outline of the certificate.
func subjectOf(der []byte) (subject string, whole bool) {
	var cert struct {
		Signed struct {
			Version                             int `asn1:"optional,explicit,tag:0"`
			Serial, Algorithm, Issuer, Validity asn1.RawValue
			Subject                             []attributeSET
		}
		Algorithm, Signature asn1.RawValue
	}
	if rest, err := asn1.Unmarshal(der, &cert); err != nil || len(rest) > 0 {
		return "", false
	}
	var values []string
	for _, set := range cert.Signed.Subject {
		for _, attribute := range set {
			values = append(values, string(attribute.Value.Bytes))
		}
	}
	return strings.Join(values, ", "), true
}

// Authorities is like [Certificates] for a file of CAs, in which some may be skipped.
func Authorities(name string, data []byte) (certs []*x509.Certificate, skipped Skipped, err error) {
	all, err := certificateBlocks(name, data)
	if err != nil {
		return nil, nil, err
	}
	for i, der := range all {
		if certs, err = skipped.Append(certs, der); err != nil {
			return nil, nil, fmt.Errorf("%s: certificate %d: %w", name, i+1, err)
		}
	}
	if len(certs) == 0 {
		return nil, nil, skipped.Note(fmt.Errorf("%s: no usable certificate", name))
	}
	return certs, skipped, nil
}

// Pool returns certificates as a pool.
func Pool(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool
}
