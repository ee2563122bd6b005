package main

import (
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"log"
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
		log.Print("warning: GATEWAY_PASSWORDS is unset or empty, so anyone on this machine can log in with the published passwords: set it to USER=PASSWORD,...")
		return demoPasswords, nil
	}
	passwords := map[string]string{}
	for pair := range strings.SplitSeq(list, ",") {
		user, password, _ := strings.Cut(pair, "=")
		if user == "" || strings.TrimSpace(password) == "" {
			return nil, errors.New("GATEWAY_PASSWORDS: want USER=PASSWORD,... with no blank password; it may be unset only if -listen is a loopback address")
		}
		passwords[user] = password
	}
	return passwords, nil
}
