package main

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"strings"
	"testing"
	"time"
)

// goldenWording replaces the errors of this system and release of Go by their texts in the golden files.
func goldenWording(t *testing.T) *strings.Replacer {
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	for _, name := range []string{"api", "port", "slow"} {
		flags.Func(name, "", func(string) error { return errors.New("") })
	}
	badFlag := func(arg string) string { return flags.Parse([]string{arg}).Error() }
	_, badTime := time.ParseDuration("200")
	badJSON := json.Unmarshal([]byte("not JSON"), new(struct{}))
	return strings.NewReplacer(
		noSuchFile(t), "no such file or directory",
		badFlag("-nope"), "flag provided but not defined: -nope",
		badFlag("-api=Prodduce"), `invalid value "Prodduce" for flag -api: `,
		badFlag("-port=9092,x"), `invalid value "9092,x" for flag -port: `,
		badFlag("-slow=200"), `invalid value "200" for flag -slow: `,
		badTime.Error(), `time: missing unit in duration "200"`,
		badJSON.Error(), "invalid character 'o' in literal null (expecting 'u')",
		hex.InvalidByteError('g').Error(), "encoding/hex: invalid byte: U+0067 'g'",
	)
}
