package clientconfig

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/internal/hostport"
)

// checkGuards returns an error for a setting that guards less than its author may expect. It must
// run before the settings for TLS and SASL are taken. written has the providers' placeholders.
func (s settings) checkGuards(written settings, protocol, bootstrap string) error {
	if strings.HasSuffix(protocol, "SSL") {
		if err := s.checkTrust(written); err != nil {
			return err
		}
	} else if hostport.NamesTLS(bootstrap) {
		return fmt.Errorf("an address names a TLS listener, but security.protocol is %s, "+
			"so passwords would be sent in plaintext: set SSL or SASL_SSL, or correct the address", protocol)
	}
	if !strings.HasPrefix(protocol, "SASL") || !strings.HasPrefix(strings.ToLower(s[endpointKey]), "https:") {
		return nil
	}
	_, options, _ := parseJAAS(s["sasl.jaas.config"]) // the login reports any error
	_, writtenOptions, _ := parseJAAS(written["sasl.jaas.config"])
	if err := options.checkTrust(writtenOptions); err != nil {
		return fmt.Errorf("sasl.jaas.config, for the token endpoint: %w", err)
	}
	return nil
}

// checkProviders returns an error for an empty parameter that is meant to limit what a config
// provider reads. To Kafka, an empty pattern allows nothing, but an empty list of paths allows all.
func (s settings) checkProviders() error {
	for _, provider := range comma.Split(s["config.providers"], -1) {
		for _, parameter := range []string{"allowlist.pattern", "allowed.paths"} {
			key := "config.providers." + provider + ".param." + parameter
			if value, set := s[key]; set && value == "" {
				return fmt.Errorf("%s is empty: give it a value, or remove it to allow all", word(key))
			}
		}
	}
	return nil
}

// checkTrust returns an error for an empty setting that weakens the check of a server's certificate.
func (s settings) checkTrust(written settings) error {
	if cause := s.missingTrustStore(); cause != "" {
		return errors.New(cause + ": name a trust store, or remove ssl.truststore.* to trust the system's CAs")
	}
	// An empty value in the file itself is Kafka's only way to accept any host name.
	if s[identification] == "" && placeholder.MatchString(written[identification]) {
		return errors.New(identification + " gets an empty value from its config provider: " +
			"make the provider give https, or leave the value empty in the file to accept any host name")
	}
	return nil
}

// missingTrustStore describes a setting that is meant for a trust store, though none is given.
// It returns "" if there is no such setting.
func (s settings) missingTrustStore() string {
	location, hasLocation := s["ssl.truststore.location"]
	inline, hasInline := s["ssl.truststore.certificates"]
	_, hasPassword := s["ssl.truststore.password"]
	switch {
	case location != "" || inline != "":
		return ""
	case hasLocation:
		return "ssl.truststore.location is empty"
	case hasInline:
		return "ssl.truststore.certificates is empty"
	case hasPassword:
		return "ssl.truststore.password is set without a store"
	}
	return ""
}
