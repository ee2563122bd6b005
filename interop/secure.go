//go:build linux

// SASL through the proxy, certificates, and a policy in the Server's Handler.

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/interop/certs"
)

const (
	user, password = "alice", "alice-secret"
	policyPort     = 29601 // for clients to begin with; the ports for brokers follow
)

// secureSettings are those of the brokers' listeners with SASL.
var secureSettings = []string{
	"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
	`listener.name.secure.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_` + user + `="` + password + `";`,
	"listener.name.secure.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	"listener.name.secure.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	"listener.name.secure.scram-sha-512.connections.max.reauth.ms=2000",
	`listener.name.secure.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
	`listener.name.tls.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_` + user + `="` + password + `";`,
	"listener.name.tls.sasl.enabled.mechanisms=PLAIN",
	"listener.name.tls.ssl.keystore.type=PEM",
	"listener.name.tls.ssl.truststore.type=PEM",
	"listener.name.tls.ssl.client.auth=required",
}

// secure logs in by each mechanism, by SaslAuthenticate requests and by bare tokens,
// through a proxy that edits, and an inspector that has a Handler.
func (x *interop) secure() error {
	begun := time.Now()
	first := net.JoinHostPort(proxyHost, fmt.Sprint(firstPort))
	log := filepath.Join(x.dir, "secure-proxy.log")
	p, err := launch(exec.Command(filepath.Join(x.dir, "kafkawire"), "proxy", "-sasl", "-listen", first, "-advertise", clientHost,
		"-bootstrap", strings.Join(x.cluster.addresses(securePort), ","), "-ports", fmt.Sprintf("%d-%d", firstPort+1, lastPort)), log)
	if err != nil {
		return err
	}
	defer p.end(30 * time.Second)
	look, err := startInspector("", brokerHost)
	if err != nil {
		return err
	}
	defer look.close()
	var passed []string
	for _, login := range []struct {
		mechanism sarama.SASLMechanism
		version   int16
	}{
		{sarama.SASLTypePlaintext, sarama.SASLHandshakeV1}, {sarama.SASLTypeSCRAMSHA256, sarama.SASLHandshakeV1}, {sarama.SASLTypeOAuth, sarama.SASLHandshakeV1},
		{sarama.SASLTypePlaintext, sarama.SASLHandshakeV0}, {sarama.SASLTypeSCRAMSHA256, sarama.SASLHandshakeV0},
	} {
		name := fmt.Sprintf("%s v%d", login.mechanism, login.version)
		if err := until(x.ctx, name, func(context.Context) (bool, error) {
			err := produceAs(login.mechanism, login.version)
			return err == nil, err
		}); err != nil {
			return fmt.Errorf("%w\n%s", err, warnings(log))
		}
		passed = append(passed, name)
	}
	text, clean := look.verdict()
	fmt.Printf("\nSASL: %s, %.0f s\naddresses that clients saw: %s\n", strings.Join(passed, ", "), time.Since(begun).Seconds(), text)
	if !clean {
		return errors.New("a client saw what it shouldn't")
	}
	return nil
}

// produceAs writes a record to each partition of a topic after a login.
func produceAs(mechanism sarama.SASLMechanism, version int16) error {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Producer.Return.Successes = true
	c.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	c.Net.SASL.Enable, c.Net.SASL.Mechanism, c.Net.SASL.Version = true, mechanism, version
	c.ApiVersionsRequest = version > sarama.SASLHandshakeV0 // sarama doesn't do both
	c.Net.SASL.User, c.Net.SASL.Password = user, password
	c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{} }
	c.Net.SASL.TokenProvider = bearer{}
	p, err := sarama.NewSyncProducer([]string{fmt.Sprintf("%s:%d", clientHost, firstPort)}, c)
	if err != nil {
		return err
	}
	defer p.Close()
	for range 2 * nodes {
		if _, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: "secure", Value: sarama.StringEncoder("x")}); err != nil {
			return err
		}
	}
	return nil
}

// bearer gives tokens without a signature, which brokers accept in tests.
type bearer struct{}

func (bearer) Token() (*sarama.AccessToken, error) {
	now := time.Now().Unix()
	encode := base64.RawURLEncoding.EncodeToString
	return &sarama.AccessToken{Token: encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"%s","iat":%d,"exp":%d}`, user, now, now+3600)) + "."}, nil
}

// scramClient lets sarama use franz-go's SCRAM.
type scramClient struct {
	session sasl.Session
	first   []byte
	done    bool
}

func (s *scramClient) Begin(user, password, _ string) (err error) {
	s.session, s.first, err = scram.Auth{User: user, Pass: password}.AsSha256Mechanism().Authenticate(context.Background(), "")
	return err
}

func (s *scramClient) Step(challenge string) (string, error) {
	if challenge == "" {
		return string(s.first), nil
	}
	done, next, err := s.session.Challenge([]byte(challenge))
	s.done = done
	return string(next), err
}

func (s *scramClient) Done() bool { return s.done }

// secrets makes the certificates, and files for clients with their settings and the hosts' names.
func (x *interop) secrets() (err error) {
	x.certs = filepath.Join(x.dir, "certs")
	if x.authority, err = certs.New(x.certs); err != nil {
		return err
	}
	settings := fmt.Sprintf(`security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s";
ssl.truststore.type=PEM
ssl.truststore.location=%s/ca.pem
ssl.keystore.type=PEM
ssl.keystore.location=%[3]s/client.pem
`, user, password, x.certs)
	x.hosts = filepath.Join(x.certs, "hosts")
	names := clientHost + " localhost " + clientName
	for n := range nodes {
		names += fmt.Sprintf(" b%d.%s", n+1, clientName)
	}
	return errors.Join(
		x.authority.Issue("broker", brokerHost),
		x.authority.Issue("proxy", clientName, "*."+clientName),
		x.authority.Issue("local", clientHost),
		x.authority.Issue("client"),
		os.WriteFile(filepath.Join(x.certs, "client.properties"), []byte(settings), 0o600),
		os.WriteFile(x.hosts, []byte(names+"\n"), 0o644))
}

// replaceCertificate gives the proxy another certificate, and waits until clients get it.
func (x *interop) replaceCertificate() error {
	if err := x.authority.Issue("proxy", clientName, "*."+clientName); err != nil {
		return err
	}
	config, err := certs.Config(x.certs, "proxy")
	if err != nil {
		return err
	}
	return until(x.ctx, "certificate replaced", func(ctx context.Context) (bool, error) {
		c, err := certs.Local{}.DialTLS(config)(ctx, "tcp", fmt.Sprintf("%s:%d", clientName, firstPort))
		if err != nil {
			return false, err
		}
		defer c.Close()
		return bytes.Equal(c.(*tls.Conn).ConnectionState().PeerCertificates[0].Raw, config.Certificates[0].Certificate[0]), nil
	})
}

// policy refuses one partition of a topic whose partitions are on three brokers, in the
// Handler of a Server.
func (x *interop) policy() error {
	const topic, refused, each = "policy", 1, 100
	var h proxy.Handler
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
		var m produce.Request
		if r.Parse(&m) != nil {
			return
		}
		for p := range m.Partitions() {
			if string(p.Topic()) == topic && p.Partition() == refused {
				r.RefusePartition(topic, refused, fastcodec.CodeTopicAuthorizationFailed)
			}
		}
	})
	s, err := proxy.NewServer(proxy.ServerOptions{
		Options:   proxy.Options{Handler: &h},
		Logger:    slog.New(slog.DiscardHandler),
		Listen:    fmt.Sprintf("%s:%d", clientHost, policyPort),
		Bootstrap: x.cluster.addresses(brokerPort),
		Ports:     proxy.PortRange{Low: policyPort + 1, High: policyPort + 9},
	})
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		return err
	}
	defer s.Close()
	a, err := x.cluster.admin()
	if err != nil {
		return err
	}
	defer a.Close()
	if err := createTopics(x.ctx, a, nodes, 1, topic); err != nil {
		return err
	}
	k, err := kgo.NewClient(kgo.SeedBrokers(s.Addr().String()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5*time.Millisecond))
	if err != nil {
		return err
	}
	defer k.Close()
	var mu sync.Mutex
	accepted, denied, wrong := make([]int, nodes), make([]int, nodes), []error(nil)
	var all sync.WaitGroup
	for i := range nodes * each {
		all.Add(1)
		k.Produce(x.ctx, &kgo.Record{Topic: topic, Partition: int32(i % nodes), Value: []byte("x")}, func(r *kgo.Record, err error) {
			defer all.Done()
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				accepted[r.Partition]++
			case errors.Is(err, kerr.TopicAuthorizationFailed):
				denied[r.Partition]++
			default:
				wrong = append(wrong, err)
			}
		})
		if i%10 == 0 {
			time.Sleep(5 * time.Millisecond)
		}
	}
	all.Wait()
	fmt.Printf("policy on %d brokers: accepted %v, refused %v per partition\n", nodes, accepted, denied)
	if !slices.Equal(accepted, []int{each, 0, each}) || !slices.Equal(denied, []int{0, each, 0}) {
		return fmt.Errorf("want partition %d refused, and no other: %v", refused, errors.Join(wrong...))
	}
	return nil
}
