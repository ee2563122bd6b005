package main

import (
	"encoding/hex"
	"fmt"
	"log"
	"math"
	"strings"
	"testing"
)

// Batches of alice.secret as earlier releases stored them, with the secret "first" and without one.
const (
	storedWithSecret    = "000000000000000000000063ffffffff02ba69596300000000000000000000000000000000000000000000ffffffffffffffffffffffffffff0000000162000000066b65795082de362a7060011e27e9bf3b9992ffdec80a73241a3ab11262f213eb7d26e59454ba31155b662bac00"
	storedWithoutSecret = "000000000000000000000063ffffffff022097ef4100000000000000000000000000000000000000000000ffffffffffffffffffffffffffff0000000162000000066b65795052638a6059e2bff22487e07e998e2b1e33de02f20154b5d0050b17830c1802d63a40a6639f3a58f900"
)

// rigWith returns a gateway with a secret, and with an old one if that is given.
func rigWith(t *testing.T, secrets ...string) *rig {
	for i, secret := range secrets {
		t.Setenv([]string{"GATEWAY_SECRET", "GATEWAY_OLD_SECRET"}[i], secret)
	}
	sources, err := keySources(0)
	if err != nil {
		t.Fatal(err)
	}
	return newRig(t, math.MaxInt32, sources...)
}

func TestStoredRecordsStayReadableWithTheirSecret(t *testing.T) {
	for _, c := range []struct {
		stored   string
		secrets  []string
		readable bool
	}{
		{storedWithSecret, []string{"first"}, true},
		{storedWithSecret, []string{"second", "first"}, true},
		{storedWithSecret, []string{"second", ""}, false},
		{storedWithoutSecret, []string{"first", ""}, true},
		{storedWithoutSecret, []string{"first"}, false},
	} {
		t.Run(fmt.Sprintf("%q", c.secrets), func(t *testing.T) {
			batch, _ := hex.DecodeString(c.stored)
			got, code := rigWith(t, c.secrets...).fetch(t, "alice.secret", batch)
			if (fmt.Sprintf("%s", got) == "[confidential]") != c.readable || (code == 0) != c.readable {
				t.Errorf("fetched %q, %v", got, code)
			}
		})
	}
}

func TestNewRecordsDoNotNeedTheOldSecret(t *testing.T) {
	stored, _ := rigWith(t, "second", "first").produce(t, "alice.secret", batchOf(t, []byte("new")))
	if got, code := rigWith(t, "second", "other").fetch(t, "alice.secret", stored); len(got) != 1 {
		t.Errorf("fetched %q, %v", got, code)
	}
}

func TestBlankSecretIsAnError(t *testing.T) {
	for _, secret := range []string{"", " \n"} {
		t.Setenv("GATEWAY_SECRET", secret)
		if _, err := keySources(0); err == nil {
			t.Errorf("%q is accepted", secret)
		}
	}
}

func TestPublishedPasswordsServeOnlyOnLoopback(t *testing.T) {
	for _, c := range []struct{ listen, list, alice string }{
		{"127.0.0.1:1", "", "alice-secret"}, {"[::1]:1", "", "alice-secret"}, {":1", "", ""}, {"192.0.2.1:1", "", ""},
		{":1", "bob=b,alice=a=", "a="}, {":1", "alice= a ", " a "}, {"localhost:1", "alice=", ""},
	} {
		t.Setenv("GATEWAY_PASSWORDS", c.list)
		if got, err := readPasswords(c.listen); got["alice"] != c.alice || (err != nil) != (c.alice == "") {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}
}

func TestBlankPasswordIsAnError(t *testing.T) {
	for _, list := range []string{"bob=b,alice=\r", "alice= ,bob=b", "alice=\t\n", "\r"} {
		t.Setenv("GATEWAY_PASSWORDS", list)
		if got, err := readPasswords("127.0.0.1:1"); err == nil {
			t.Errorf("%q gives the passwords %q", list, got)
		}
	}
}

func TestOnlyPublishedPasswordsGetAWarning(t *testing.T) {
	defer log.SetOutput(log.Writer())
	for list, want := range map[string]int{"": 1, "alice=a": 0} {
		var logged strings.Builder
		log.SetOutput(&logged)
		t.Setenv("GATEWAY_PASSWORDS", list)
		_, err := readPasswords("127.0.0.1:1")
		if err != nil || strings.Count(logged.String(), "published passwords") != want {
			t.Errorf("%q: error %v, log %q, want %d warnings", list, err, &logged, want)
		}
	}
}
