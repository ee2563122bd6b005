package clientconfig

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// logIn asks for tokens, and returns the secrets that the provider got.
func logIn(t *testing.T, times int, settings string, answer func(secret string) string) (secrets []string, err error) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, secret, _ := r.BasicAuth()
		secret = cmp.Or(secret, "body:"+r.FormValue("client_secret"))
		secrets = append(secrets, secret)
		w.Header().Set("Content-Type", "application/json")
		if strings.Contains(answer(secret), "server_error") {
			w.WriteHeader(http.StatusInternalServerError)
		} else if strings.Contains(answer(secret), `"error"`) {
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprint(w, answer(secret))
	}))
	c, err := Parse([]byte(oauth+endpointKey+"="+provider.URL+"\nsasl.jaas.config=M required clientId=me clientSecret=a+b;\n"+settings), "")
	for ; err == nil && times > 0; times-- {
		_, _, err = c.Options.SASL.Start(t.Context())
	}
	provider.Close()
	return secrets, err
}

func TestSecretIsEncodedAsTheSettingSays(t *testing.T) {
	const encode = "sasl.oauthbearer.header.urlencode="
	for _, tt := range []struct{ settings, accepts, refusal, sent, want string }{
		{"sasl.oauthbearer.sub.claim.name=a\nsasl.oauthbearer.expected.audience=b", "a+b", "", "a+b a+b", ""},
		{encode + "true", "a%2Bb", "", "a%2Bb a%2Bb", ""},
		{encode + "false", "a%2Bb", "invalid_client", "a+b", "invalid_client"},
		{encode + "yes", "", "", "", "want true or false"},
		{"", "a%2Bb", "invalid_client", "a+b a%2Bb a%2Bb", ""},
		{"", "body:a+b", "invalid_client", "a+b a%2Bb body:a+b body:a+b", ""},
		{"", "a%2Bb", "server_error", "a+b a%2Bb a%2Bb", ""},
		{"", "", "invalid_scope", "a+b", "invalid_scope"},
	} {
		sent, err := logIn(t, 2, tt.settings, func(secret string) string {
			if secret == tt.accepts {
				return `{"access_token":"t"}`
			}
			return `{"error":"` + tt.refusal + `"}`
		})
		if checkError(t, tt.settings, err, tt.want); strings.Join(sent, " ") != tt.sent {
			t.Errorf("%+v: sent %q", tt, sent)
		}
	}
}

func TestTokenIsKeptOnlyUntilItExpires(t *testing.T) {
	jwt := func(left time.Duration) string {
		return `"e30.` + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, time.Now().Add(left).Unix())) + `.x"`
	}
	const hour = `,"expires_in":3600`
	for token, want := range map[string]int{
		`"opaque"`: 3, `"opaque"` + hour: 1, jwt(time.Hour): 1, jwt(0): 3, jwt(0) + hour: 3, jwt(time.Hour) + `,"expires_in":1`: 3,
	} {
		if sent, err := logIn(t, 3, "", func(string) string { return `{"access_token":` + token + "}" }); err != nil || len(sent) != want {
			t.Errorf("%s: %d requests, want %d; error %v", token, len(sent), want, err)
		}
	}
}

func TestRefusalOfARecognizedClientIsReported(t *testing.T) {
	_, err := logIn(t, 1, "", func(secret string) string {
		if secret == "a%2Bb" {
			return `{"error":"unauthorized_client"}`
		}
		return `{"error":"invalid_client"}`
	})
	checkError(t, "encoded secret", err, "unauthorized_client")
}
