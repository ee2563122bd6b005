package scram

import (
	"strings"
	"testing"

	"github.com/xdg-go/scram"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestBothSidesMustKnowThePassword(t *testing.T) {
	const user, password = "a=b,c", "pa\u00adss\u00a0\u2168" // SASLprep would change it
	for _, tt := range []struct {
		name      string
		hash      scram.HashGeneratorFcn
		mechanism *client.Mechanism
		edit      *strings.Replacer // of the broker's messages
		want      string
	}{
		{"SCRAM-SHA-256", scram.SHA256, SHA256(user, password), strings.NewReplacer(), ""},
		{"SCRAM-SHA-512", scram.SHA512, SHA512(user, password), strings.NewReplacer(), ""},
		{"SCRAM-SHA-256", scram.SHA256, SHA256(user, "wrong"), strings.NewReplacer(), "SASL_AUTHENTICATION_FAILED"},
		{"SCRAM-SHA-256", scram.SHA256, SHA256(user, password), strings.NewReplacer("v=", "v=AAAA"), "server validation failed"},
		{"SCRAM-SHA-256", scram.SHA256, SHA256(user, password), strings.NewReplacer("i=4096", "i=2000000000"), "above the limit"},
	} {
		server, err := tt.hash.NewServer(func(string) (scram.StoredCredentials, error) {
			c, err := tt.hash.NewClientUnprepped(user, password, "")
			if err != nil {
				return scram.StoredCredentials{}, err
			}
			return c.GetStoredCredentialsWithError(scram.KeyFactors{Salt: "salt", Iters: 4096})
		})
		if err != nil {
			t.Fatal(err)
		}
		conversation := server.NewConversation()
		b := brokertest.Broker{Mechanism: tt.name, Token: func(token string) (string, error) {
			challenge, err := conversation.Step(token)
			return tt.edit.Replace(challenge), err
		}}
		c, err := client.Dial(t.Context(), "broker:9092", client.Options{SASL: tt.mechanism, DialFunc: b.Pipe})
		if err == nil {
			c.Close()
		}
		if err == nil && (tt.want != "" || !conversation.Valid()) || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: error %v, want %q", tt.name, err, tt.want)
		}
	}
}
