package main

import (
	"bytes"
	"encoding/json"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestEmptyTLSFlagsGetAWarning(t *testing.T) {
	const (
		oneFile        = ": name a file or, if this is intended, omit the flag"
		twoFiles       = ": name the files or, if this is intended, omit the flags"
		anyClient      = "-tls-client-ca is empty, so clients need no certificate" + oneFile
		plainClients   = "-tls-cert and -tls-key are empty, so clients connect in plaintext" + twoFiles
		plainByCA      = "-broker-ca is empty, so brokers are reached in plaintext" + oneFile
		plainByCert    = "-broker-cert and -broker-key are empty, so brokers are reached in plaintext" + twoFiles
		systemCAs      = "-broker-ca is empty, so the system's CAs are trusted" + oneFile
		anonymousProxy = "-broker-cert and -broker-key are empty, so the proxy shows brokers no certificate" + twoFiles
		secure         = "-tls-cert=CERT -tls-key=KEY "
	)
	cert, key := certificateFiles(t, "*.kafka.test")
	expand := strings.NewReplacer("CERT", cert, "KEY", key, `""`, "")
	for _, test := range []struct {
		flags string
		want  []string
	}{
		{secure + `-tls-client-ca ""`, []string{anyClient}},
		{secure + "-tls-client-ca=CERT -tls-client-ca=", []string{anyClient}},
		{secure + "-tls-client-ca= -tls-client-ca= -sasl", []string{anyClient}},
		{"-tls-cert= -tls-key=", []string{plainClients}},
		{"-tls-key=", []string{"-tls-key is empty, so clients connect in plaintext" + twoFiles}},
		{"-broker-ca=", []string{plainByCA}},
		{"-broker-cert= -broker-key=", []string{plainByCert}},
		{"-broker-key=", []string{"-broker-key is empty, so brokers are reached in plaintext" + twoFiles}},
		{"-broker-tls -broker-ca=", []string{systemCAs}},
		{"-broker-verify=cn -broker-ca=", []string{systemCAs}},
		{"-broker-cert=CERT -broker-key=KEY -sasl -broker-ca=", []string{systemCAs}},
		{"-broker-ca=CERT -broker-cert= -broker-key=", []string{anonymousProxy}},
		{"-tls-cert= -tls-key= -tls-client-ca= -broker-ca= -broker-cert= -broker-key=", []string{plainClients, anyClient, plainByCA, plainByCert}},

		{"", nil},
		{secure, nil},
		{"-broker-tls", nil},
		{secure + "-tls-client-ca= -tls-client-ca=CERT", nil},
		{"-tls-cert= -tls-key= " + secure, nil},
		{"-monitor= -advertise= -cluster-id=", nil},
		{"-broker-ca=CERT -broker-cert=CERT -broker-key=KEY -sasl", nil},
	} {
		args := strings.Fields("-listen 127.0.0.1:0 -bootstrap 127.0.0.1:1 -log-level warn -log-json " + test.flags)
		for i, arg := range args {
			args[i] = expand.Replace(arg)
		}
		var log bytes.Buffer
		p, _, err := parseProxyFlags(&log, args...)
		if err == nil {
			err = p.readTLS() // SIGHUP must not repeat the warnings
		}
		var got []string
		for line := range bytes.Lines(log.Bytes()) {
			var entry struct{ Msg string }
			if err := json.Unmarshal(line, &entry); err != nil {
				t.Fatal(err)
			}
			got = append(got, entry.Msg)
		}
		if err != nil || !slices.Equal(got, test.want) {
			t.Errorf("%s: error %v, warnings %q, want %q", test.flags, err, got, test.want)
		}
	}
}

func TestEmptyPropertiesGetAWarning(t *testing.T) {
	// Nothing answers at this address. The warnings come before the first connection.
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
		systemCAs = ", so the system's CAs are trusted: name a trust store or, if this is intended, remove ssl.truststore.*"
		location  = "ssl.truststore.location is empty" + systemCAs
		inline    = "ssl.truststore.certificates is empty" + systemCAs
		password  = "ssl.truststore.password is set without a store" + systemCAs
		anyHost   = algorithm + " gets an empty value from its config provider, so any host name is accepted: " +
			"make the provider give https or, if this is intended, leave the value empty in the file"
		anyValue  = " is empty, so it doesn't limit what the provider reads: set it or, if this is intended, remove it"
		inJAAS    = "sasl.jaas.config, for the token endpoint: "
		plaintext = "an address names a TLS listener, but security.protocol is SASL_PLAINTEXT: " +
			"all is sent in plaintext, passwords included; for TLS, set SSL or SASL_SSL"
	)
	for _, test := range []struct {
		text string
		want []string
	}{
		{ssl + "ssl.truststore.location=", []string{location}},
		{ssl + "ssl.truststore.location = \r\nssl.truststore.certificates=\r\nssl.truststore.password=hunter2", []string{location}},
		{ssl + "ssl.truststore.certificates=", []string{inline}},
		{ssl + "ssl.truststore.password=hunter2", []string{password}},
		{ssl + "ssl.truststore.password=", []string{password}},
		{ssl + provider + algorithm + "=${env:EMPTY}", []string{anyHost}},
		{oauth("SASL_SSL", "https", `ssl.truststore.location=""`), []string{inJAAS + location}},
		{oauth("SASL_SSL", "HTTPS", `ssl.truststore.password="hunter2"`), []string{inJAAS + password}},
		{oauth("SASL_SSL", "https", `ssl.truststore.certificates=""`) + "ssl.truststore.location=", []string{location, inJAAS + inline}},
		{oauth("SASL_SSL", "https", algorithm+`="${env:EMPTY}"`) + provider, []string{inJAAS + anyHost}},
		{oauth("SASL_PLAINTEXT", "https", `ssl.truststore.location=""`) + "bootstrap.servers=SSL://" + address, []string{plaintext, inJAAS + location}},
		{provider + "config.providers.env.param.allowlist.pattern=", []string{`"config.providers.env.param.allowlist.pattern"` + anyValue}},
		{"config.providers=dir, file\nconfig.providers.file.param.allowed.paths=", []string{`"config.providers.file.param.allowed.paths"` + anyValue}},

		{provider + "config.providers.env.param.allowlist.pattern=KAFKA_.*", nil},
		{provider + "config.providers.unused.param.allowed.paths=", nil},
		{ssl, nil},
		{ssl + "ssl.truststore.type=PEM", nil},
		{ssl + "ssl.truststore.certificates=\nssl.truststore.password=\nssl.truststore.location=" + cert, nil},
		{ssl + "ssl.truststore.location=\nssl.truststore.certificates=" + inlineCertificate(t), nil},
		{ssl + "ssl.truststore.location=\nssl.truststore.location=" + cert, nil},
		{ssl + algorithm + "=", nil},
		{ssl + algorithm + `=\t`, nil},
		{ssl + provider + algorithm + "=${env:ALGORITHM}", nil},
		{"security.protocol=PLAINTEXT\nssl.truststore.location=", nil},
		{oauth("SASL_SSL", "https", ""), nil},
		{oauth("SASL_SSL", "https", algorithm+`="" ssl.truststore.location="`+cert+`"`), nil},
		{oauth("SASL_SSL", "http", `ssl.truststore.location=""`), nil},
		{oauth("SSL", "https", `ssl.truststore.location=""`), nil},
	} {
		for _, command := range []string{"quorum", "ask Metadata"} {
			_, out, stderr := kafkawire("bootstrap.servers="+address+"\n"+test.text, strings.Fields(command+" -timeout 1ms -config -")...)
			var got []string
			for line := range strings.SplitSeq(stderr, "\n") {
				if warning, ok := strings.CutPrefix(line, "warning: "); ok {
					got = append(got, warning)
				}
			}
			refused := strings.Contains(stderr, "kafkawire: -: ")
			if refused || out != "" || !slices.Equal(got, test.want) {
				t.Errorf("%s with %q: stdout %q, stderr %q, want the warnings %q", command, test.text, out, stderr, test.want)
			}
		}
	}
}

// inlineCertificate returns a new certificate as the value of a property.
func inlineCertificate(t *testing.T) string {
	cert, _ := brokertest.Certificate(t, "broker.test", "broker.test")
	return strings.ReplaceAll(string(cert), "\n", `\n`)
}
