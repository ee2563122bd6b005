package keystore

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
)

func (s *Store) readJKS(data []byte, password, keyPassword string) error {
	latin1 := charmap.ISO8859_1.NewEncoder() // the library takes each byte for a character
	secret, err := latin1.Bytes([]byte(password))
	keySecret, keyErr := latin1.Bytes([]byte(cmp.Or(keyPassword, password)))
	if err != nil || keyErr != nil {
		return errors.New("a JKS password with characters outside of ISO 8859-1 is not supported: change it in a copy of the store")
	}
	file := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	switch err := file.Load(bytes.NewReader(data), secret); {
	case err != nil && err.Error() != "got invalid digest": // which comes after all entries
		return fmt.Errorf("damaged JKS store: %w; if keytool reads it, make a copy with keytool -importkeystore", err)
	case err != nil && password != "":
		return errPassword
	}
	for _, alias := range file.Aliases() {
		chain, _ := file.GetPrivateKeyEntryCertificateChain(alias)
		if entry, err := file.GetTrustedCertificateEntry(alias); err == nil {
			chain = append(chain, entry.Certificate)
		}
		if len(chain) == 0 {
			continue
		}
		if s.Trusted, err = appendCertificate(s.Trusted, chain[0].Content); err != nil {
			return fmt.Errorf("entry %.80q: %w", alias, err)
		}
		if file.IsPrivateKeyEntry(alias) {
			pair, err := jksKey(file, alias, keySecret)
			s.keys, s.keyErr = append(s.keys, pair), cmp.Or(s.keyErr, err)
		}
	}
	return nil
}

func jksKey(file jks.KeyStore, alias string, password []byte) (pair tls.Certificate, err error) {
	entry, err := file.GetPrivateKeyEntry(alias, password)
	if err != nil {
		return pair, errKeyPassword
	}
	for _, cert := range entry.CertificateChain {
		pair.Certificate = append(pair.Certificate, cert.Content)
	}
	if pair.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey); err != nil {
		return pair, fmt.Errorf("entry %.80q: want an RSA, EC or Ed25519 key: %w", alias, err)
	}
	return pair, nil
}
