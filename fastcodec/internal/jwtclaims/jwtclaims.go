// Package jwtclaims reads the claims of the JWT in a message of OAUTHBEARER, without verifying them. It is
// separate from package sasl so that following a login doesn't link encoding/json.
package jwtclaims

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// Read returns the claims nameClaim and "exp" of a bearer token: "n,,\x01auth=Bearer A.B.C\x01\x01",
// where B is the base64 of a JSON object.
func Read(token []byte, nameClaim string) (name string, exp int64) {
	for _, field := range strings.Split(string(token), "\x01") {
		value, ok := strings.CutPrefix(field, "auth=")
		if !ok {
			continue
		}
		name, exp = "", 0 // brokers take the last one
		parts := strings.Split(value, ".")
		words := strings.Fields(value)
		if len(parts) != 3 || len(words) > 2 || len(words) == 2 && strings.Contains(words[0], ".") {
			continue // only a scheme may stand beside the JWT
		}
		text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
		// A map, as the fields of a struct would be matched whatever their case.
		var claims map[string]json.RawMessage
		if err != nil || json.Unmarshal(text, &claims) != nil || json.Unmarshal(claims[nameClaim], &name) != nil {
			name = ""
		}
		exp = wholeSeconds(claims["exp"])
	}
	return name, exp
}

// wholeSeconds reads a JWT's date without its fraction. It returns 0 only if date isn't a number,
// and limits other results to a range that package time can compare.
func wholeSeconds(date json.RawMessage) int64 {
	seconds, err := strconv.ParseFloat(strings.Trim(string(date), `"`), 64) // some verifiers allow quotes
	if err != nil || math.IsNaN(seconds) {
		return 0
	}
	return int64(min(max(seconds, 1), 1<<40))
}
