// Package keystore reads key stores and trust stores in the formats JKS and PKCS#12, and gives
// their entries the meaning that they have in Java. Errors never quote a password.
package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/pemfile"
)

var (
	errPassword    = errors.New("the store's password is wrong or missing, or the store is damaged")
	errKeyPassword = errors.New("incorrect password for the private key: check ssl.key.password")
)

// A Store has the entries of a file.
type Store struct {
	// Trusted has the certificates that are marked as trusted, and each encrypted key's own
	// certificate. The rest of a key's chain isn't trusted.
	Trusted []*x509.Certificate
	Skipped pemfile.Skipped

	keys   []tls.Certificate
	keyErr error // a trust store works without its keys
}

// Keys returns the private keys with their chains. There may be none.
func (s *Store) Keys() ([]tls.Certificate, error) { return s.keys, s.keyErr }

// Read reads a store. It returns nil and no error if data has another format, such as PEM.
// An empty keyPassword means that of the store. As in Java, the store's integrity is checked
// only if it is given a password.
func Read(data []byte, password, keyPassword string) (s *Store, err error) {
	defer catchDamage(&err)
	switch s = new(Store); {
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")):
		return s, s.readJKS(data, password, keyPassword)
	case bytes.HasPrefix(data, []byte("\xce\xce\xce\xce")):
		return nil, errors.New("JCEKS is not supported: make a copy with keytool -importkeystore -deststoretype PKCS12")
	case len(data) > 8 && data[0] == 0x30 && bytes.Contains(data[:9], []byte{2, 1, 3, 0x30}): // a sequence with version 3
		return s, s.readPKCS12(data, password, keyPassword)
	}
	return nil, nil
}

// catchDamage turns a panic into an error: the libraries don't check all sizes that they pass to ciphers.
func catchDamage(err *error) {
	if recover() != nil {
		*err = errors.New("the encrypted data is damaged")
	}
}

// addKey adds a key with its chain. The certificates may be in any order, twice, and among
// unrelated ones. Java skips a key that isn't encrypted, so its certificate isn't trusted.
func (s *Store) addKey(key crypto.PrivateKey, certs []*x509.Certificate, encrypted bool) {
	signer, _ := key.(crypto.Signer)
	i := slices.IndexFunc(certs, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && signer != nil && public.Equal(signer.Public())
	})
	if i < 0 {
		s.keyErr = s.Skipped.Note(errors.New("no certificate belongs to the private key"))
		return
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: certs[i]}
	for certs = slices.Clone(certs); i >= 0; {
		cert := certs[i]
		pair.Certificate = append(pair.Certificate, cert.Raw)
		certs = slices.DeleteFunc(certs, cert.Equal)
		i = slices.IndexFunc(certs, func(c *x509.Certificate) bool {
			return bytes.Equal(cert.RawIssuer, c.RawSubject) && c.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) == nil
		})
	}
	s.keys = append(s.keys, pair)
	if encrypted {
		s.Trusted = append(s.Trusted, pair.Leaf)
	}
}
