package clientconfig

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// A style is a way to send the client's id and secret.
type style int

const (
	plainHeader style = iota // Java's default
	encodedHeader
	inBody
)

// A grant gets tokens from a provider by client credentials (KIP-768).
type grant struct {
	host      string
	transport http.RoundTripper

	mu     sync.Mutex
	config clientcredentials.Config
	styles []style       // to try in turn
	style  style         // of the current request
	last   *oauth2.Token // connections share it until it expires
}

// clientCredentials returns a source of tokens. As in Kafka, the TLS settings for the provider are
// options of the login module.
func (s settings) clientCredentials(endpoint *url.URL, options settings) (tokenFunc, error) {
	g := &grant{host: endpoint.Host, config: clientcredentials.Config{
		TokenURL:     endpoint.String(),
		ClientID:     cmp.Or(s.take("sasl.oauthbearer.client.credentials.client.id"), options["clientId"]),
		ClientSecret: cmp.Or(s.take("sasl.oauthbearer.client.credentials.client.secret"), options["clientSecret"]),
		Scopes:       strings.Fields(cmp.Or(s.take("sasl.oauthbearer.scope"), options["scope"])),
	}}
	if g.config.ClientID == "" || g.config.ClientSecret == "" {
		return nil, errors.New(`sasl.jaas.config: want clientId="..." and clientSecret="..."`)
	}
	const encode = "sasl.oauthbearer.header.urlencode"
	switch both, setting := g.config.ClientID+g.config.ClientSecret, strings.ToLower(s.take(encode)); {
	case setting == "true":
		g.styles = []style{encodedHeader}
	case setting == "false":
		g.styles = []style{plainHeader}
	case setting != "":
		return nil, errors.New(encode + ": want true or false")
	case url.QueryEscape(both) == both:
		g.styles = []style{plainHeader, inBody}
	default:
		g.styles = []style{plainHeader, encodedHeader, inBody}
	}
	config, err := options.tls(endpoint.Hostname())
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	g.transport = &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}
	return g.token, nil
}

func (g *grant) token(ctx context.Context) (_ string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.last.Valid() {
		g.last, err = g.request(ctx)
	}
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its body may repeat the secret
		return "", fmt.Errorf("%s answers with status %d and error %s", g.host, refusal.Response.StatusCode, word(refusal.ErrorCode))
	} else if failure, ok := errors.AsType[*url.Error](err); ok { // so may the URL's query
		return "", fmt.Errorf("%s: %w", g.host, failure.Err)
	} else if err != nil {
		return "", err
	}
	return g.last.AccessToken, nil
}

// request tries the styles for as long as the provider may not have recognized the client.
// If all fail, it prefers an error other than invalid_client, which a wrong style causes too.
func (g *grant) request(ctx context.Context) (*oauth2.Token, error) {
	var first, specific error
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{
		Transport: g,
		// A redirect could take the secret to another host, or to plaintext.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})
	for _, g.style = range g.styles {
		g.config.AuthStyle = oauth2.AuthStyleInHeader
		if g.style == inBody {
			g.config.AuthStyle = oauth2.AuthStyleInParams
		}
		token, err := g.config.Token(ctx)
		if err == nil {
			g.styles, token.Expiry = []style{g.style}, expiry(token)
			return token, nil
		}
		refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
		if !ok || refusal.ErrorCode == "invalid_scope" {
			return nil, err
		}
		first = cmp.Or(first, err)
		if refusal.ErrorCode != "invalid_client" {
			specific = cmp.Or(specific, err)
		}
	}
	return nil, cmp.Or(specific, first)
}

// RoundTrip sends a request of the library, which always encodes the header.
func (g *grant) RoundTrip(r *http.Request) (*http.Response, error) {
	if g.style == plainHeader {
		r = r.Clone(r.Context())
		r.SetBasicAuth(g.config.ClientID, g.config.ClientSecret)
	}
	return g.transport.RoundTrip(r)
}

// expiry returns the earlier of expires_in and a JWT's own time. A token with neither is used once.
func expiry(t *oauth2.Token) time.Time {
	var claims struct{ Exp float64 }
	if parts := strings.Split(t.AccessToken, "."); len(parts) == 3 {
		text, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
		json.Unmarshal(text, &claims) // a token needn't be a JWT
	}
	if own := time.Unix(int64(claims.Exp), 0); t.Expiry.IsZero() || claims.Exp > 0 && own.Before(t.Expiry) {
		return own
	}
	return t.Expiry
}
