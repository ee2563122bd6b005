package clientconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"strconv"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func asPEM(certs ...[]byte) (text []byte) {
	for _, der := range certs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	return text
}

func asJKS(certs ...[]byte) []byte {
	store, out := jks.New(), new(bytes.Buffer)
	for i, der := range certs {
		must(0, store.SetTrustedCertificateEntry(strconv.Itoa(i), jks.TrustedCertificateEntry{Certificate: jks.Certificate{Type: "X509", Content: der}}))
	}
	must(0, store.Store(out, []byte("hunter2")))
	return out.Bytes()
}

func asPKCS12(encoder *pkcs12.Encoder) func(...[]byte) []byte {
	return func(certs ...[]byte) []byte {
		var entries []pkcs12.TrustStoreEntry
		for i, der := range certs {
			entries = append(entries, pkcs12.TrustStoreEntry{Cert: &x509.Certificate{Raw: der}, FriendlyName: strconv.Itoa(i)})
		}
		return must(encoder.EncodeTrustStoreEntries(entries, "hunter2"))
	}
}

// Java reads both CAs of testdata. Go lacks the curve of one, and refuses an underscore in the other's name.
func TestUnreadableCAIsSkippedAndNamed(t *testing.T) {
	read := func(name string) []byte {
		block, _ := pem.Decode(must(os.ReadFile("testdata/" + name)))
		return block.Bytes
	}
	brainpool, underscore := read("brainpool.pem"), read("underscore.pem")
	config := brokertest.TLS(t)
	needed, stranger := config.Certificates[0].Leaf.Raw, brokertest.TLS(t).Certificates[0].Leaf.Raw
	address := brokertest.Listen(t, (&brokertest.Broker{TLS: config}).Serve)
	const named = `; skipped as unreadable: "CORP_ROOT" (x509: `
	for format, save := range map[string]func(...[]byte) []byte{"PEM": asPEM, "JKS": asJKS, "PKCS#12": asPKCS12(pkcs12.Modern)} {
		for name, test := range map[string]struct {
			certs      [][]byte
			more, want string
		}{
			"beside the needed one": {[][]byte{brainpool, needed, underscore}, "", ""},
			"alone":                 {[][]byte{underscore}, "", named},
			"beside a stranger":     {[][]byte{underscore, stranger}, "", named},
			"for any host name":     {[][]byte{underscore, stranger}, "ssl.endpoint.identification.algorithm=", named},
			"many":                  {[][]byte{stranger, underscore, underscore, brainpool, underscore, underscore}, "", "curve), and 2 more"},
			"cut":                   {[][]byte{needed, underscore[:len(underscore)-48]}, "", "x509: malformed certificate"},
		} {
			inFolder(t, map[string][]byte{"store": save(test.certs...)})
			c, err := Parse([]byte(ssl+"ssl.truststore.location=store\nssl.truststore.password=hunter2\n"+test.more), "")
			if err == nil {
				var conn *client.Conn
				if conn, err = client.Dial(t.Context(), address, c.Options); err == nil {
					conn.Close()
				}
			}
			checkError(t, format+", "+name, err, test.want)
		}
	}

	// The only library that decrypts such a store also parses all of its certificates.
	inFolder(t, map[string][]byte{"store": asPKCS12(pkcs12.LegacyDES)(needed, brainpool)})
	_, err := Parse([]byte(ssl+"ssl.truststore.location=store\nssl.truststore.password=hunter2"), "")
	checkError(t, "PKCS#12 with 3DES", err, "make a copy with keytool")
}
