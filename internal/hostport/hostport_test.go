package hostport

import (
	"strings"
	"testing"
)

func TestListReadsWhatBootstrapServersTakes(t *testing.T) {
	for text, want := range map[string]string{
		"a:9092, b:9092":                     "a:9092 b:9092",
		"\ufeffa:9092\r\nb:9092\r":           "a:9092 b:9092",
		"a:9092,,a:09092,":                   "a:9092",
		"PLAINTEXT://a:1,SASL_SSL://k_1.b:2": "a:1 k_1.b:2",
		"[::1]:1,::1:2,SSL://[fe80::1%lo]:3": "[::1]:1 [::1]:2 [fe80::1%lo]:3",
		":9092":                              ":9092",
	} {
		if list, err := List(text); err != nil || strings.Join(list, " ") != want {
			t.Errorf("%q: %q, %v, want %s", text, list, err, want)
		}
	}
}

func TestListWithOneBadAddressIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		" , ":              "no address",
		"a:9092,b":         `"b": missing port`,
		"a:":               "missing port",
		"[::1]":            "missing port",
		"PLAINTEXT://a":    "missing port",
		"::1":              "too many colons",
		"a:9092:9093":      "too many colons",
		"a:9092/":          `invalid port "9092/"`,
		"a:99999":          "invalid port",
		"a:0":              "invalid port",
		"a:9092;b:9092":    "invalid character ';'",
		"a:1;SSL://b:9092": "invalid character ';'",
		`"a:9092"`:         `invalid character '"'`,
		"${HOST}:9092":     "invalid character '$'",
		"a..example:9092":  "empty label",
	} {
		if list, err := List(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v, want %s", text, list, err, want)
		}
	}
}

func TestJoinRemovesBracketsOnlyAroundAnIPv6Address(t *testing.T) {
	for host, want := range map[string]string{
		"[::1]":             "[::1]:1",
		"[fe80::1%lo]":      "[fe80::1%lo]:1",
		"[::ffff:10.0.0.1]": "[::ffff:10.0.0.1]:1",
		"::1":               "[::1]:1",
		"a":                 "a:1",
		"":                  ":1",
		"[":                 "[:1",
		"[]":                "[]:1",
		"[10.0.0.1]":        "[10.0.0.1]:1",
		"[a:b]":             "[[a:b]]:1",
		"[::1":              "[[::1]:1",
		"[[::1]]":           "[[[::1]]]:1",
	} {
		if got := Join(host, 1); got != want {
			t.Errorf("%q: %s, want %s", host, got, want)
		}
	}
}
