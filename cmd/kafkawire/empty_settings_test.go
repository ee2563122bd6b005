package main

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestEmptyTLSFlagsAreErrors(t *testing.T) {
	const secure = "-tls-cert=CERT -tls-key=KEY "
	cert, key := certificateFiles(t, "*.kafka.test")
	expand := strings.NewReplacer("CERT", cert, "KEY", key, "BLANK", saved(t, ""), `""`, "")
	for flags, want := range map[string]string{
		secure + `-tls-client-ca ""`:                   "-tls-client-ca is empty: name a file, or omit the flag",
		secure + "-tls-client-ca=CERT -tls-client-ca=": "-tls-client-ca is empty",
		"-tls-cert= -tls-key=":                         "-tls-cert is empty",
		"-tls-key=":                                    "-tls-key is empty",
		"-broker-ca=":                                  "-broker-ca is empty",
		"-broker-tls -broker-ca=":                      "-broker-ca is empty",
		"-broker-key=":                                 "-broker-key is empty",
		"-broker-ca=CERT -broker-cert= -broker-key=":   "-broker-cert is empty",
		secure + "-tls-client-ca=BLANK":                "BLANK",
		"-broker-ca=BLANK":                             "BLANK",

		"":                                   "",
		secure:                               "",
		"-broker-tls":                        "",
		"-tls-cert= -tls-key= " + secure:     "",
		"-monitor= -advertise= -cluster-id=": "",
		secure + "-tls-client-ca= -tls-client-ca=CERT":            "",
		"-broker-ca=CERT -broker-cert=CERT -broker-key=KEY -sasl": "",
	} {
		args := strings.Fields("-listen 127.0.0.1:0 -bootstrap 127.0.0.1:1 " + flags)
		for i, arg := range args {
			args[i] = expand.Replace(arg)
		}
		_, _, err := parseProxyFlags(io.Discard, args...)
		if want = expand.Replace(want); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: error %v, want %q", flags, err, want)
		}
	}
}

func TestUnsafePropertiesAreErrors(t *testing.T) {
	// Nothing answers at this address. The errors come before the first connection.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	address := silent.Addr().String()
	cert, _ := certificateFiles(t, "broker.test")
	cert = filepath.ToSlash(cert)
	t.Setenv("EMPTY", "")
	t.Setenv("ALGORITHM", "https")
	oauth := func(protocol, scheme, options string) string {
		return lines("security.protocol="+protocol, "sasl.mechanism=OAUTHBEARER",
			"sasl.oauthbearer.token.endpoint.url="+scheme+"://"+address,
			`sasl.jaas.config=OAuthBearerLoginModule required clientId="a" clientSecret="hunter2" `+options+";") + "\n"
	}
	const (
		ssl       = "security.protocol=SSL\n"
		provider  = "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
		algorithm = "ssl.endpoint.identification.algorithm"
		systemCAs = ": name a trust store, or remove ssl.truststore.* to trust the system's CAs"
		location  = "ssl.truststore.location is empty" + systemCAs
		inline    = "ssl.truststore.certificates is empty" + systemCAs
		password  = "ssl.truststore.password is set without a store" + systemCAs
		anyHost   = algorithm + " gets an empty value from its config provider"
		anyValue  = " is empty: give it a value, or remove it to allow all"
		inJAAS    = "sasl.jaas.config, for the token endpoint: "
		plaintext = "an address names a TLS listener, but security.protocol is SASL_PLAINTEXT"
	)
	for _, test := range []struct {
		text string
		want string
	}{
		{ssl + "ssl.truststore.location=", location},
		{ssl + "ssl.truststore.location = \r\nssl.truststore.certificates=\r\nssl.truststore.password=hunter2", location},
		{ssl + "ssl.truststore.certificates=", inline},
		{ssl + "ssl.truststore.password=hunter2", password},
		{ssl + "ssl.truststore.password=", password},
		{ssl + provider + algorithm + "=${env:EMPTY}", anyHost},
		{oauth("SASL_SSL", "https", `ssl.truststore.location=""`), inJAAS + location},
		{oauth("SASL_SSL", "HTTPS", `ssl.truststore.password="hunter2"`), inJAAS + password},
		{oauth("SASL_SSL", "https", `ssl.truststore.certificates=""`) + "ssl.truststore.location=", location},
		{oauth("SASL_SSL", "https", algorithm+`="${env:EMPTY}"`) + provider, inJAAS + anyHost},
		{oauth("SASL_PLAINTEXT", "https", `ssl.truststore.location=""`) + "bootstrap.servers=SSL://" + address, plaintext},
		{provider + "config.providers.env.param.allowlist.pattern=", `"config.providers.env.param.allowlist.pattern"` + anyValue},
		{"config.providers=dir, file\nconfig.providers.file.param.allowed.paths=", `"config.providers.file.param.allowed.paths"` + anyValue},

		{provider + "config.providers.env.param.allowlist.pattern=KAFKA_.*", ""},
		{provider + "config.providers.unused.param.allowed.paths=", ""},
		{ssl, ""},
		{ssl + "ssl.truststore.type=PEM", ""},
		{ssl + "ssl.truststore.certificates=\nssl.truststore.password=\nssl.truststore.location=" + cert, ""},
		{ssl + "ssl.truststore.location=\nssl.truststore.certificates=" + inlineCertificate(t), ""},
		{ssl + "ssl.truststore.location=\nssl.truststore.location=" + cert, ""},
		{ssl + algorithm + "=", ""},
		{ssl + algorithm + `=\t`, ""},
		{ssl + provider + algorithm + "=${env:ALGORITHM}", ""},
		{"security.protocol=PLAINTEXT\nssl.truststore.location=", ""},
		{oauth("SASL_SSL", "https", ""), ""},
		{oauth("SASL_SSL", "https", algorithm+`="" ssl.truststore.location="`+cert+`"`), ""},
		{oauth("SASL_SSL", "http", `ssl.truststore.location=""`), ""},
		{oauth("SSL", "https", `ssl.truststore.location=""`), ""},
	} {
		for _, command := range []string{"quorum", "ask Metadata"} {
			_, out, stderr := kafkawire("bootstrap.servers="+address+"\n"+test.text, strings.Fields(command+" -timeout 1ms -config -")...)
			_, cause, refused := strings.Cut(stderr, "kafkawire: -: ")
			if refused != (test.want != "") || !strings.HasPrefix(cause, test.want) || out != "" || strings.Contains(stderr, "hunter") {
				t.Errorf("%s with %q: stdout %q, stderr %q, want %q", command, test.text, out, stderr, test.want)
			}
		}
	}
}

// inlineCertificate returns a new certificate as the value of a property.
func inlineCertificate(t *testing.T) string {
	cert, _ := brokertest.Certificate(t, "broker.test", "broker.test")
	return strings.ReplaceAll(string(cert), "\n", `\n`)
}
