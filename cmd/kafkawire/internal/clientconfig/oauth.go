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
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/kafkawire/kafkawire/fastcodec/client"
)

const endpointKey = "sasl.oauthbearer.token.endpoint.url"

type tokenFunc = func(context.Context) (string, error)

// oauth returns the mechanism OAUTHBEARER with the sources of tokens that Kafka has built in.
func (s settings) oauth(jaas string) (*client.Mechanism, error) {
	_, options, err := parseJAAS(cmp.Or(jaas, "OAuthBearerLoginModule required;"))
	if err != nil {
		return nil, err
	}
	for key, class := range s {
		switch strings.TrimPrefix(class, "org.apache.kafka.common.security.oauthbearer.") {
		case "OAuthBearerLoginCallbackHandler", "secured.OAuthBearerLoginCallbackHandler", "DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever":
			delete(s, key) // the URL's scheme tells the same
		}
	}
	var token tokenFunc
	switch endpoint, bad := url.Parse(s.take(endpointKey)); {
	case bad != nil:
		err = errors.New(endpointKey + ": want an https: or file: URL")
	case endpoint.Scheme == "file":
		token = func(context.Context) (string, error) {
			data, err := readFile(cmp.Or(endpoint.Path, endpoint.Opaque))
			return strings.Trim(string(data), "\ufeff \t\r\n"), err
		}
	case endpoint.Scheme == "https" || endpoint.Scheme == "http":
		token, err = s.clientCredentials(endpoint, options)
	case endpoint.String() == "" && len(options.below("unsecuredLoginStringClaim_")) > 0:
		token, err = unsecured(options)
	default:
		err = errors.New("OAUTHBEARER needs " + endpointKey + ": set it to the provider's https: URL, or to the file: URL of a token")
	}
	if err != nil {
		return nil, err
	}
	return client.OAuthBearer(token, options.below("extension_", "unsecuredLoginExtension_")), s.refuseRest("sasl.")
}

// below returns the settings that have one of the prefixes, without it.
func (s settings) below(prefixes ...string) settings {
	found := settings{}
	for _, prefix := range prefixes {
		for key, value := range s {
			if rest, ok := strings.CutPrefix(key, prefix); ok {
				found[rest] = value
			}
		}
	}
	return found
}

// clientCredentials gets tokens from a provider (KIP-768). As in Kafka, the TLS settings for
// the provider are options of the login module.
func (s settings) clientCredentials(endpoint *url.URL, options settings) (tokenFunc, error) {
	grant := clientcredentials.Config{
		TokenURL:     endpoint.String(),
		ClientID:     cmp.Or(s.take("sasl.oauthbearer.client.credentials.client.id"), options["clientId"]),
		ClientSecret: cmp.Or(s.take("sasl.oauthbearer.client.credentials.client.secret"), options["clientSecret"]),
		Scopes:       strings.Fields(cmp.Or(s.take("sasl.oauthbearer.scope"), options["scope"])),
	}
	if grant.ClientID == "" || grant.ClientSecret == "" {
		return nil, errors.New(`sasl.jaas.config: want clientId="..." and clientSecret="..."`)
	}
	config, err := options.tls()
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	web := &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config},
		// A redirect could take the secret to another host, or to plaintext.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	last := make(chan *oauth2.Token, 1) // connections share a token while it is valid
	last <- nil
	return func(ctx context.Context) (_ string, err error) {
		token := <-last
		defer func() { last <- token }()
		if !token.Valid() {
			token, err = grant.Token(context.WithValue(ctx, oauth2.HTTPClient, web))
		}
		if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its body may repeat the secret
			return "", fmt.Errorf("%s answers with status %d and error %s", endpoint.Host, refusal.Response.StatusCode, word(refusal.ErrorCode))
		} else if failure, ok := errors.AsType[*url.Error](err); ok { // so may the URL's query
			return "", fmt.Errorf("%s: %w", endpoint.Host, failure.Err)
		} else if err != nil {
			return "", err
		}
		return token.AccessToken, nil
	}, nil
}

// unsecured makes tokens without a signature, which brokers accept in test setups (KIP-255).
func unsecured(options settings) (tokenFunc, error) {
	lifetime, err := strconv.ParseInt(cmp.Or(options["unsecuredLoginLifetimeSeconds"], "3600"), 10, 32)
	if err != nil || len(options.below("unsecuredLoginNumberClaim_", "unsecuredLoginListClaim_")) > 0 {
		return nil, errors.New("sasl.jaas.config: unsecured tokens support only string claims and a lifetime in whole seconds: put other tokens in a file, and set " + endpointKey)
	}
	claims, err := json.Marshal(options.below("unsecuredLoginStringClaim_"))
	return func(context.Context) (string, error) {
		now, encode := time.Now().Unix(), base64.RawURLEncoding.EncodeToString
		return encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"iat":%d,"exp":%d,%s`, now, now+lifetime, claims[1:])) + ".", nil
	}, err
}
