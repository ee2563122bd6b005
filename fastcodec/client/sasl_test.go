package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func plainBroker() *brokertest.Broker {
	return &brokertest.Broker{Answer: echo, Mechanism: "PLAIN", Token: brokertest.Accept("\x00alice\x00hunter2")}
}

func TestDialContextReturnsAnAuthenticatedConnection(t *testing.T) {
	b := plainBroker()
	b.TLS = brokertest.TLS(t)
	o := client.Options{TLS: b.TLS, SASL: client.Plain("alice", "hunter2")}
	ctx, cancel := context.WithCancel(t.Context())
	conn, err := o.DialContext(ctx, "tcp", brokertest.Listen(t, b.Serve))
	cancel()
	must(t, err)
	c, err := client.New(t.Context(), conn, client.Options{})
	must(t, err)
	defer c.Close()
	must(t, ping(t.Context(), c, "group"))
	if text := fmt.Sprintf("%+v %+v", o, o.SASL); strings.Contains(text, "hunter2") {
		t.Errorf("printed options show the password: %s", text)
	}
}

// noDeadlines refuses deadlines, as an SSH channel does.
type noDeadlines struct{ net.Conn }

func (noDeadlines) SetDeadline(time.Time) error { return errors.ErrUnsupported }

// Kafka drops the first request after the end of a session, and with acks 0 nobody would notice.
func TestConnectionOfDialContextEndsBeforeItsSession(t *testing.T) {
	for _, tt := range []struct {
		name       string
		lifetimeMs int64
		deadlines  bool
	}{
		{"limited", 10000, true},
		{"limited, without deadlines", 10000, false},
		{"unlimited", 0, true},
		{"unlimited, without deadlines", 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := plainBroker()
			b.LifetimeMs = tt.lifetimeMs
			o := client.Options{SASL: client.Plain("alice", "hunter2")}
			o.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := b.Pipe(ctx, network, address)
				if !tt.deadlines {
					conn = noDeadlines{conn}
				}
				return conn, err
			}
			conn, err := o.DialContext(t.Context(), "tcp", "broker:9092")
			must(t, err)
			defer conn.Close()
			ended := make(chan struct{})
			go func() { // as a proxy waits for responses
				conn.Read(make([]byte, 1))
				close(ended)
			}()
			frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: 9}, &produce.RequestData{Acks: 0})
			must(t, err)
			time.Sleep(7 * time.Second)
			_, err = conn.Write(frame)
			must(t, err)
			time.Sleep(2 * time.Second)
			limited := tt.lifetimeMs > 0
			select {
			case <-ended:
				if !limited {
					t.Errorf("%s: Read has returned", tt.name)
				}
			default:
				if limited {
					t.Errorf("%s: Read still waits", tt.name)
				}
			}
			if _, err := conn.Write(frame); (err != nil) != limited {
				t.Errorf("%s: the late Write returns %v", tt.name, err)
			}
		})
	}
}

func TestOldBrokerGetsBareTokens(t *testing.T) {
	b := plainBroker()
	b.Highest = highest{fastcodec.APIVersions: 0, fastcodec.SaslHandshake: 0, fastcodec.SaslAuthenticate: -1}
	must(t, ping(t.Context(), connect(t, b, client.Options{SASL: client.Plain("alice", "hunter2")}), "group"))
	_, err := client.Dial(t.Context(), "broker:9092", client.Options{SASL: client.Plain("alice", "wrong"), DialFunc: b.Pipe})
	wantError(t, err, "credentials may be wrong")
	if !errors.Is(err, fastcodec.CodeSaslAuthenticationFailed.Err()) {
		t.Errorf("error %v, want SASL_AUTHENTICATION_FAILED", err)
	}
}

func TestSessionIsRenewedWithANewToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen []string
		b := brokertest.Broker{Answer: echo, Mechanism: "OAUTHBEARER", LifetimeMs: 10000, Token: func(token string) (string, error) {
			switch seen = append(seen, token); {
			case token == "\x01":
				return "", errors.New("invalid_token")
			case strings.Contains(token, "revoked"):
				return `{"status":"invalid_token"}`, nil
			}
			return "", nil
		}}
		token, failure := "first", error(nil)
		c := connect(t, &b, client.Options{SASL: client.OAuthBearer(func(context.Context) (string, error) { return token, failure }, map[string]string{"pool": "p"})})
		token, failure = "second", errors.New("provider is down")
		time.Sleep(7 * time.Second)
		must(t, ping(t.Context(), c, "not due"))
		time.Sleep(2 * time.Second)
		wantError(t, ping(t.Context(), c, "due"), "provider is down")
		failure = nil
		must(t, ping(t.Context(), c, "renews"))
		must(t, ping(t.Context(), c, "not due"))
		if want := []string{"n,,\x01auth=Bearer first\x01pool=p\x01\x01", "n,,\x01auth=Bearer second\x01pool=p\x01\x01"}; !slices.Equal(seen, want) {
			t.Errorf("tokens %q, want %q", seen, want)
		}
		token = "revoked"
		time.Sleep(time.Hour)
		if err := ping(t.Context(), c, "refused"); !errors.Is(err, fastcodec.CodeSaslAuthenticationFailed.Err()) {
			t.Errorf("error %v, want SASL_AUTHENTICATION_FAILED", err)
		}
		if err := ping(t.Context(), c, "closed"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("error %v, want net.ErrClosed", err)
		}
	})
}

func TestShortSessionIsRenewedOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := plainBroker()
		b.LifetimeMs = 100
		c, start := connect(t, b, client.Options{SASL: client.Plain("alice", "hunter2")}), time.Now()
		for range 3 {
			time.Sleep(100 * time.Millisecond)
			must(t, ping(t.Context(), c, "group"))
		}
		if took := time.Since(start); took != 2100*time.Millisecond {
			t.Errorf("three renewals took %v", took)
		}
	})
}

// nullAuthBytes returns a SaslAuthenticate response whose AuthBytes are null.
func nullAuthBytes(version int16, code fastcodec.ErrorCode, message []byte) fastcodec.Raw {
	body := []byte{0, byte(code)}
	if version >= 2 {
		body = fastcodec.AppendNullableCompactString(body, message)
		return slices.Concat(fastcodec.AppendNullableCompactBytes(body, nil), make([]byte, 8+1))
	}
	body = fastcodec.AppendNullableString(body, message)
	return slices.Concat(fastcodec.AppendNullableBytes(body, nil), make([]byte, 8*version))
}

func TestNullAuthBytesAreReadOnlyInARefusal(t *testing.T) {
	const refused = fastcodec.CodeSaslAuthenticationFailed
	for version := range int16(3) {
		for _, tt := range []struct {
			body fastcodec.Raw
			is   error
			text string
		}{
			{nullAuthBytes(version, refused, []byte("no such key")), refused.Err(), `the peer says "no such key"`},
			{nullAuthBytes(version, refused, nil), refused.Err(), "SASL_AUTHENTICATION_FAILED"},
			{nullAuthBytes(version, refused, []byte("hunter2 is wrong")), refused.Err(), "the peer says <hidden>"},
			{nullAuthBytes(version, 0, nil), fastcodec.ErrNull, "AuthBytes"},
		} {
			b := plainBroker()
			b.Highest = highest{fastcodec.SaslAuthenticate: version}
			b.AuthResponse = tt.body
			_, err := client.Dial(t.Context(), "broker:9092", client.Options{SASL: client.Plain("alice", "hunter2"), DialFunc: b.Pipe})
			if !errors.Is(err, tt.is) || !strings.Contains(err.Error(), tt.text) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("v%d, %x: error %v, want %s", version, tt.body, err, tt.text)
			}
			if err := new(saslauthenticate.Response).Parse(tt.body, version); !errors.Is(err, fastcodec.ErrNull) {
				t.Errorf("v%d, %x: Parse returns %v, want ErrNull", version, tt.body, err)
			}
		}
	}
}

func TestSecretThatThePeerRepeatsIsNotInTheError(t *testing.T) {
	bearer := client.OAuthBearer(func(context.Context) (string, error) { return "hunter2", nil }, map[string]string{"pool": "p"})
	refuses := func(string) (string, error) { return "", errors.New("hunter2 is wrong") }
	for _, tt := range []struct {
		mechanism *client.Mechanism
		token     func(string) (string, error)
	}{
		{client.Plain("alice", "hunter2"), refuses},
		{bearer, refuses},
		{bearer, func(string) (string, error) { return "hunter2 is wrong", nil }},
		{bearer, func(token string) (string, error) {
			if token == "\x01" {
				return refuses(token)
			}
			return "{}", nil
		}},
	} {
		b := brokertest.Broker{Mechanism: tt.mechanism.Name, Token: tt.token}
		_, err := client.Dial(t.Context(), "broker:9092", client.Options{SASL: tt.mechanism, DialFunc: b.Pipe})
		if err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: error %v", b.Mechanism, err)
		}
	}
}
