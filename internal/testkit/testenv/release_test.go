package testenv

import "testing"

func TestOnlyLaterReleasesOfGoAreUnknown(t *testing.T) {
	for running, want := range map[string]bool{
		"go1.29.8":                         false,
		"go1.30rc1":                        false,
		"go1.30.12":                        false,
		"go1.30.1 X:boringcrypto":          false,
		"go1.31rc1":                        true,
		"go1.31.0":                         true,
		"go1.31.0 X:boringcrypto":          true,
		"go1.31-devel_0123abcd Mon Jan 10": true,
		"go1.100.0":                        true,
	} {
		if got := isLaterGo(running, "go1.30"); got != want {
			t.Errorf("%s is after go1.30: %t, want %t", running, got, want)
		}
	}
}
