package clientconfig

import (
	"os"
	"testing"
)

func TestProvidersGiveThePasswordOrTheCause(t *testing.T) {
	inFolder(t, map[string][]byte{"secrets": []byte("a=1\r\npassword = hunter2\r\n"), "password": []byte("hunter2")})
	must(0, os.Mkdir("other", 0o700))
	t.Setenv("PASSWORD", "hunter2")
	t.Setenv("PROTOCOL", "SASL_PLAINTEXT\n")
	const p, class = "\nconfig.providers.", ".class=org.apache.kafka.common.config.provider."
	const providers = "config.providers=env, file,dir,vault" + p + "vault.class=x.Y\ngroup.id=${vault:unused}" +
		p + "env" + class + "EnvVarConfigProvider" + p + "file" + class + "FileConfigProvider" + p + "dir" + class + "DirectoryConfigProvider"
	for _, tt := range []struct{ password, more, want string }{
		{"${env:PASSWORD}", "\nsecurity.protocol=${env:PROTOCOL}", ""},
		{"${env:PASSWORD}", p + "env.param.allowlist.pattern=X|PASS.*", ""},
		{"${file:secrets:password}", "", ""},
		{"${dir:.:password}", p + "dir.param.allowed.paths=other, .", ""},
		{"${env:PASSWORD}", p + "env.param.allowlist.pattern=PASS", "allowlist.pattern"},
		{"${env:NOT_SET}", "", `"NOT_SET" isn't set`},
		{"${file:secrets:b}", "", `secrets: no key "b"`},
		{"${file:missing:a}", "", "open missing"},
		{"${file:other/../secrets:a}", p + "file.param.allowed.paths=other", "allowed.paths"},
		{"${dir:other:../password}", "", "DIRECTORY:FILE"},
		{"${vault:a:b}", "", "Java classes"},
	} {
		got, err := firstMessage(t, plain+module+`username="${no:provider}" password="`+tt.password+"\";\n"+providers+tt.more)
		if checkError(t, tt.password+tt.more, err, tt.want); err == nil && got != "\x00${no:provider}\x00hunter2" {
			t.Errorf("%s: %q", tt.password, got)
		}
	}
}

func TestTrustStoreThatExpandsToNothingIsAnError(t *testing.T) {
	t.Setenv("EMPTY", "")
	const env = "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
	for text, want := range map[string]string{
		"SSL\nssl.truststore.location=${env:EMPTY}":       "is empty",
		"SSL\nssl.truststore.certificates=${env:EMPTY}":   "is empty",
		"SSL\nssl.truststore.location=":                   "is empty",
		"PLAINTEXT\nssl.truststore.location=${env:EMPTY}": "",

		"SASL_SSL\nsasl.oauthbearer.token.endpoint.url=https://idp.test\nsasl.jaas.config=M required ssl.truststore.location='${env:EMPTY}';": "is empty",
	} {
		_, err := Parse([]byte(env+"security.protocol="+text), "")
		checkError(t, text, err, want)
	}
}
