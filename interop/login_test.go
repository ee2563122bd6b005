package main

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/proxy/login"
	"github.com/kafkawire/kafkawire/interop/jwtlogin"
)

func TestClientLogsInWithEachMechanismOnOnePort(t *testing.T) {
	const name, secret = "bob=,", "Ⅸ, which SASLprep would change" // SCRAM escapes the name
	stored := func(mechanism string) func(*proxy.Session, string) (login.Credentials, error) {
		credentials, err := login.DeriveCredentials(mechanism, secret)
		return func(*proxy.Session, string) (login.Credentials, error) { return credentials, err }
	}
	verify, err := jwtlogin.Verifier(func(*jwt.Token) (any, error) { return []byte(secret), nil }, []string{"HS256"}, "issuer", "kafka", 0)
	if err != nil {
		t.Fatal(err)
	}
	logins, err := login.New(login.Options{
		Plain:       login.Passwords(map[string]string{name: secret}),
		SCRAMSHA256: stored("SCRAM-SHA-256"),
		SCRAMSHA512: stored("SCRAM-SHA-512"),
		OAuthBearer: verify,
		Lifetime:    time.Hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	var tellsName proxy.Handler
	tellsName.HandleRequest(fastcodec.Metadata, func(r *proxy.Request) {
		resp := metadata.NewResponseData()
		resp.ClusterID = []byte(r.Session().Principal().Name)
		r.Answer(&resp)
	})
	o := proxy.Options{Handler: proxy.Chain(logins, &tellsName)}
	s, err := proxy.NewServer(proxy.ServerOptions{Options: o, Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	for given, want := range map[string]error{secret: nil, "guess": kerr.SaslAuthenticationFailed} {
		claims := jwt.MapClaims{"sub": name, "iss": "issuer", "aud": "kafka", "exp": time.Now().Unix() + 3600}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(given))
		if err != nil {
			t.Fatal(err)
		}
		for _, mechanism := range []sasl.Mechanism{
			plain.Auth{User: name, Pass: given}.AsMechanism(),
			scram.Auth{User: name, Pass: given}.AsSha256Mechanism(),
			scram.Auth{User: name, Pass: given}.AsSha512Mechanism(),
			oauth.Auth{Token: token}.AsMechanism(),
		} {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, newClient(t, s.Addr().String(), kgo.SASL(mechanism)))
			if !errors.Is(err, want) || err == nil && *resp.ClusterID != name {
				t.Errorf("%s with %q: got %+v and %v, want the error %v", mechanism.Name(), given, resp, err, want)
			}
		}
	}
}
