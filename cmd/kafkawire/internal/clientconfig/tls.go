package clientconfig

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/pemfile"
)

func (s settings) tls() (config *tls.Config, err error) {
	config = &tls.Config{}
	if config.MinVersion, config.MaxVersion, err = s.tlsVersions(); err != nil {
		return nil, err
	}
	if config.RootCAs, err = s.trusted(); err != nil {
		return nil, err
	}
	own, err := s.certificate()
	if err != nil {
		return nil, err
	}
	if own.Leaf != nil {
		config.Certificates = []tls.Certificate{own}
	}
	const identification = "ssl.endpoint.identification.algorithm"
	if algorithm, set := s[identification]; set && algorithm == "" {
		pemfile.VerifyChainOnly(config)
	} else if set && !strings.EqualFold(s.take(identification), "https") {
		return nil, errors.New(identification + ": want https, or nothing to accept any host name")
	}
	return config, s.refuseRest("ssl.")
}

func (s settings) tlsVersions() (lowest, highest uint16, err error) {
	enabled := cmp.Or(s.take("ssl.enabled.protocols"), "TLSv1.2,TLSv1.3")
	lowest, highest = tls.VersionTLS13, tls.VersionTLS12
	if strings.Contains(enabled, "TLSv1.2") {
		lowest = tls.VersionTLS12
	}
	protocol := strings.ToUpper(s.take("ssl.protocol"))
	if strings.Contains(enabled, "TLSv1.3") && protocol != "TLSV1.2" {
		highest = tls.VersionTLS13
	}
	if lowest > highest || !slices.Contains([]string{"", "SSL", "TLS", "TLSV1.2", "TLSV1.3"}, protocol) {
		err = errors.New("ssl.protocol and ssl.enabled.protocols must allow TLSv1.2 or TLSv1.3")
	}
	return lowest, highest, err
}

// store is a key store or trust store.
type store struct {
	name     string // for errors; empty if there is no store
	data     []byte
	password string
}

// store reads the store with a prefix, from a file or from the setting inline. The content
// decides its type: since Java 9, most stores that are called JKS are PKCS#12.
func (s settings) store(prefix, inline string) (store, error) {
	kind, path, text := strings.ToUpper(s.take(prefix+".type")), s.take(prefix+".location"), s.take(inline)
	password := s.take(prefix + ".password")
	switch {
	case !slices.Contains([]string{"", "PEM", "PKCS12", "JKS"}, kind):
		return store{}, fmt.Errorf("%s.type %s is not supported: export the store as PEM or PKCS12", prefix, word(kind))
	case path != "" && text != "":
		return store{}, fmt.Errorf("both %s.location and %s are set: remove one", prefix, inline)
	case strings.Contains(path, "-----"):
		return store{}, fmt.Errorf("%s.location holds PEM: move that to %s", prefix, inline)
	case text != "":
		return store{inline, []byte(text), password}, nil
	case path == "":
		return store{}, nil
	}
	data, err := readFile(path)
	if err != nil {
		return store{}, fmt.Errorf("%s.location: %w", prefix, err)
	}
	if bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")) {
		return store{}, fmt.Errorf("%s.location: JKS is not supported: convert it with keytool -importkeystore -srckeystore %s -destkeystore NEW.p12 -deststoretype PKCS12", prefix, path)
	}
	return store{prefix + ".location " + path, data, password}, nil
}

// isPKCS12 reports whether the store begins with an ASN.1 sequence and version 3.
func (s store) isPKCS12() bool {
	return len(s.data) > 8 && s.data[0] == 0x30 && bytes.Contains(s.data[:8], []byte{2, 1, 3})
}

func (s store) pkcs12Error(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return fmt.Errorf("%s: the store's password is wrong or missing", s.name)
	}
	return fmt.Errorf("%s: %w; convert it to PEM with openssl pkcs12 -nodes", s.name, err)
}

// trusted returns the CAs of the trust store, or nil for those of the system.
func (s settings) trusted() (*x509.CertPool, error) {
	store, err := s.store("ssl.truststore", "ssl.truststore.certificates")
	if store.name == "" {
		return nil, err
	}
	if !store.isPKCS12() {
		return pemfile.Pool(store.name, store.data)
	}
	certs, err := pkcs12.DecodeTrustStore(store.data, store.password)
	if err != nil {
		_, first, rest, notKeyStore := pkcs12.DecodeChain(store.data, store.password) // one file may be both stores
		if notKeyStore != nil {
			return nil, store.pkcs12Error(err)
		}
		certs = append(rest, first)
	}
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool, nil
}

// certificate returns the client's certificate, or the zero value.
func (s settings) certificate() (tls.Certificate, error) {
	const chainKey = "ssl.keystore.certificate.chain"
	chain, password := s.take(chainKey), s.take("ssl.key.password")
	keys, err := s.store("ssl.keystore", "ssl.keystore.key")
	switch {
	case err != nil || keys.name == "" && chain == "":
		return tls.Certificate{}, err
	case keys.name == "":
		return tls.Certificate{}, errors.New(chainKey + " needs ssl.keystore.key")
	case keys.isPKCS12():
		return keys.pkcs12Certificate()
	}
	certs := keys
	if chain != "" {
		certs = store{name: chainKey, data: []byte(chain)}
	}
	pair, err := pemfile.KeyPair(certs.name, certs.data, keys.name, keys.data)
	if !errors.Is(err, pemfile.ErrEncrypted) {
		return pair, err
	}
	if password == "" {
		return pair, fmt.Errorf("%s: the private key is encrypted: set ssl.key.password", keys.name)
	}
	if keys.data, err = pemfile.DecryptKey(keys.name, keys.data, password); err != nil {
		return pair, err
	}
	return pemfile.KeyPair(certs.name, certs.data, keys.name, keys.data)
}

// pkcs12Certificate returns the store's key with its chain. A store may hold the certificates
// in any order, twice, and among unrelated ones.
func (s store) pkcs12Certificate() (tls.Certificate, error) {
	key, first, certs, err := pkcs12.DecodeChain(s.data, s.password)
	if err != nil {
		return tls.Certificate{}, s.pkcs12Error(err)
	}
	certs = slices.Insert(certs, 0, first)
	signer, _ := key.(crypto.Signer)
	i := slices.IndexFunc(certs, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && signer != nil && public.Equal(signer.Public())
	})
	if i < 0 {
		return tls.Certificate{}, fmt.Errorf("%s: no certificate belongs to the private key", s.name)
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: certs[i]}
	for i >= 0 {
		cert := certs[i]
		pair.Certificate = append(pair.Certificate, cert.Raw)
		certs = slices.DeleteFunc(certs, cert.Equal)
		i = slices.IndexFunc(certs, func(c *x509.Certificate) bool { return cert.CheckSignatureFrom(c) == nil })
	}
	return pair, nil
}

// readFile reads a store or token.
func readFile(path string) ([]byte, error) {
	const limit = 16 << 20
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if len(data) > limit {
		return nil, fmt.Errorf("%s is larger than 16 MiB", path)
	}
	return data, err
}
