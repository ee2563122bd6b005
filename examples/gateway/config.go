package main

import (
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"net"
	"os"
	"strings"
	"time"
)

// keySources returns a simulated key service for each secret in the environment. The first one
// is for new records.
func keySources(delay time.Duration) ([]keySource, error) {
	source := func(secret string) keySource {
		return func(topic string) ([]byte, error) {
			time.Sleep(delay)
			return hkdf.Key(sha256.New, []byte(secret), nil, topic, 32)
		}
	}
	secret := os.Getenv("GATEWAY_SECRET")
	if strings.TrimSpace(secret) == "" {
		return nil, errors.New(`GATEWAY_SECRET is not set; to read records that were written without one, also set GATEWAY_OLD_SECRET=""`)
	}
	if old, ok := os.LookupEnv("GATEWAY_OLD_SECRET"); ok {
		return []keySource{source(secret), source(old)}, nil
	}
	return []keySource{source(secret)}, nil
}

var demoPasswords = map[string]string{"alice": "alice-secret", "bob": "bob-secret", "carol": "carol-secret"}

// readPasswords returns the passwords by user. The published ones serve only on a loopback address.
func readPasswords(listen string) (map[string]string, error) {
	list := os.Getenv("GATEWAY_PASSWORDS")
	if host, _, _ := net.SplitHostPort(listen); list == "" && (host == "localhost" || net.ParseIP(host).IsLoopback()) {
		return demoPasswords, nil
	}
	passwords := map[string]string{}
	for pair := range strings.SplitSeq(list, ",") {
		user, password, _ := strings.Cut(pair, "=")
		if user == "" || password == "" {
			return nil, errors.New("GATEWAY_PASSWORDS: want USER=PASSWORD,...; it may be unset only if -listen is a loopback address")
		}
		passwords[user] = password
	}
	return passwords, nil
}
