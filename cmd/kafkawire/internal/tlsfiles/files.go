// Package tlsfiles makes TLS configurations from files, and follows changes of the files.
package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/pemfile"
	"github.com/kafkawire/kafkawire/internal/hostcheck"
)

// Files are the files for the connections of one side. They are read again when they
// change; connections that are open stay.
type Files struct {
	Cert, Key string // "" for none
	CA        string // for the other side's certificate; "" for none
	Host      string // that Cert should be for; "" for any
	Verify    Verify // for Dial
	Log       *slog.Logger

	mu      sync.Mutex
	checked time.Time
	stamps  string // of the files that current is from
	current *tls.Config
	skipped pemfile.Skipped // of the CAs of current
	failure string          // why the files couldn't be read since then; "" if they could
}

// checkEvery is how often the files are looked at, at most.
const checkEvery = time.Second

// Read reads the files now, even if they seem unchanged. Once it has succeeded, later errors
// are only logged.
func (f *Files) Read() error {
	f.mu.Lock()
	f.checked, f.stamps, f.failure = time.Time{}, "unknown", ""
	f.mu.Unlock()
	_, err := f.get()
	return err
}

// get returns a configuration with what the files contain. If they can't be read any more,
// it is the last one that worked.
func (f *Files) get() (*tls.Config, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.current != nil && time.Since(f.checked) < checkEvery {
		return f.current, nil
	}
	f.checked = time.Now()
	stamps := f.stamp()
	if f.current != nil && stamps == f.stamps {
		return f.current, nil
	}
	config, err := f.read()
	switch {
	case err == nil:
		f.current, f.stamps, f.failure = config, stamps, ""
		f.report()
	case f.current != nil:
		// The next call tries again: the reason may be too many open files.
		if text := err.Error(); text != f.failure {
			f.Log.Error("certificates can't be read, the old ones stay", "error", err)
			f.failure = text
		}
	default:
		return nil, err
	}
	return f.current, nil
}

// explain adds the skipped CAs to the error of a handshake, if they may be its cause.
func (f *Files) explain(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.skipped.Explain(err)
}

// report logs which certificates are used from now on.
func (f *Files) report() {
	if f.CA != "" {
		f.Log.Info("authorities read", "file", f.CA)
	}
	if f.Cert == "" {
		return
	}
	cert := f.current.Certificates[0].Leaf
	f.Log.Info("certificate read", "file", f.Cert, "names", cert.DNSNames, "expires", cert.NotAfter)
	for _, der := range f.current.Certificates[0].Certificate {
		if c, err := x509.ParseCertificate(der); err == nil {
			f.checkValidity(f.Cert, c)
		}
	}
	switch err := cert.VerifyHostname(f.Host); {
	case f.Host == "" || err == nil:
	case hostcheck.Verify(cert, f.Host) == nil:
		f.Log.Warn("the certificate has only a common name: Java clients accept that, Go clients don't", "file", f.Cert)
	default:
		f.Log.Warn("clients will refuse the certificate", "error", err)
	}
}

// checkValidity warns of a certificate that isn't valid now.
func (f *Files) checkValidity(file string, c *x509.Certificate) {
	if time.Now().After(c.NotAfter) {
		f.Log.Warn("certificate has expired", "file", file, "subject", c.Subject.String(), "expired", c.NotAfter)
	} else if time.Now().Before(c.NotBefore) {
		f.Log.Warn("certificate is not valid yet", "file", file, "subject", c.Subject.String(), "from", c.NotBefore)
	}
}

// stamp returns a text that changes with the files.
func (f *Files) stamp() string {
	var text strings.Builder
	for _, name := range []string{f.Cert, f.Key, f.CA} {
		if info, err := os.Stat(name); err == nil {
			fmt.Fprintln(&text, info.Size(), info.ModTime())
		}
	}
	return text.String()
}

func (f *Files) read() (*tls.Config, error) {
	contents := map[string][]byte{"": nil}
	for _, name := range []string{f.Cert, f.Key, f.CA} {
		if _, ok := contents[name]; !ok {
			data, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			contents[name] = data
		}
	}
	config := new(tls.Config)
	if f.Cert != "" {
		pair, err := pemfile.KeyPair(f.Cert, contents[f.Cert], f.Key, contents[f.Key])
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if f.CA != "" {
		certs, skipped, err := pemfile.Authorities(f.CA, contents[f.CA])
		if err != nil {
			return nil, err
		}
		for _, c := range certs {
			f.checkValidity(f.CA, c)
		}
		for _, reason := range skipped {
			f.Log.Warn("an unreadable CA is skipped", "file", f.CA, "certificate", reason)
		}
		f.skipped = skipped
		pool := pemfile.Pool(certs)
		config.RootCAs, config.ClientCAs, config.ClientAuth = pool, pool, tls.RequireAndVerifyClientCert
	}
	return config, nil
}
