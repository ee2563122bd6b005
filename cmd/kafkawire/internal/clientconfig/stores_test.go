//go:debug x509negativeserial=1

package clientconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/pemfile"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

// The stores and verdicts are from testdata/stores/make.sh.
func TestStoresOfKeytoolAndOpenSSLGetJavasVerdict(t *testing.T) {
	t.Chdir("testdata/stores")
	servers, addresses := []string{"broker", "common", "numeric", "elsewhere", "impostor", "user"}, map[string]string{}
	users := make(chan string, 1)
	for _, name := range servers {
		config := &tls.Config{
			Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(name+".pem", name+".pem"))},
			ClientCAs:    pemfile.Pool(must(pemfile.Certificates("", must(os.ReadFile("users.pem"))))), ClientAuth: tls.VerifyClientCertIfGiven,
			CurvePreferences: []tls.CurveID{tls.X25519}, Time: later,
		}
		addresses[name] = brokertest.Listen(t, func(c net.Conn) {
			secure, user := tls.Server(c, config), ""
			if secure.Handshake() == nil && len(secure.ConnectionState().PeerCertificates) > 0 {
				user = secure.ConnectionState().PeerCertificates[0].Subject.CommonName
			}
			users <- user
			new(brokertest.Broker).Serve(secure)
		})
	}
	accepted := func(o client.Options) (all []string) {
		for _, name := range servers {
			for _, host := range []string{"localhost", "127.0.0.1"} {
				o.TLS.ServerName, o.TLS.Time = host, later
				conn, err := client.Dial(t.Context(), addresses[name], o)
				if user := <-users; err == nil {
					all = append(all, user+"@"+name+"/"+host)
					conn.Close()
				}
			}
		}
		return all
	}
	for line := range strings.Lines(string(must(os.ReadFile("verdicts.tsv")))) {
		text, want, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if strings.Contains(text, "keystore.location=bare") { // Java skips a key that isn't encrypted
			want = strings.ReplaceAll(want, "@", "user@")
		}
		got := "none"
		c, err := Parse([]byte(ssl+strings.ReplaceAll(text, " ", "\n")), "")
		if err == nil {
			got = cmp.Or(strings.Join(accepted(c.Options), " "), got)
		} else {
			checkError(t, text, err, "store.location ")
		}
		if got != want {
			t.Errorf("%s\naccepts %s (error %v)\nJava    %s", text, got, err, want)
		}
	}
}

// later is a time at which the certificates are valid, whatever the clock says.
func later() time.Time { return time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC) }

func TestDamagedStoreGivesOneLineInBoundedMemory(t *testing.T) {
	stores := map[string][]byte{}
	for _, name := range []string{"both.jks", "key.p12", "key-legacy.p12", "key-plain.p12"} {
		stores[name] = must(os.ReadFile("testdata/stores/" + name))
	}
	t.Chdir(t.TempDir())
	for name, whole := range stores {
		r := rand.New(rand.NewPCG(1, 2))
		for i := range 150 {
			data, at := bytes.Clone(whole), r.IntN(len(whole))
			if i < 90 {
				at = i // the first counts and lengths
			}
			if copy(data[at:], "\x84\x7f\xff\xff\xff"); i%5 == 0 {
				data = data[:at]
			}
			must(0, os.WriteFile(name, data, 0o600))
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := Parse([]byte(ssl+"ssl.keystore.password=hunter2\nssl.keystore.location="+name), "")
			runtime.ReadMemStats(&after)
			checkError(t, fmt.Sprint(name, " at ", at), err, name+": ")
			if used := after.TotalAlloc - before.TotalAlloc; used > 32<<20 || strings.Contains(fmt.Sprint(err), "\n") {
				t.Errorf("%s at %d: %d bytes allocated, error %q", name, at, used, err)
			}
		}
	}
}
