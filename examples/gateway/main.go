// Command gateway is a proxy with three policies in one chain: access to topics and groups by
// principal, a byte quota, and encryption of values. docs/policies.md explains it.
//
//	go run ./examples/gateway [-listen 127.0.0.1:19092] [-bootstrap 127.0.0.1:9092]
//
// Clients log in by SASL PLAIN, as alice with the password alice-secret or as bob with
// bob-secret. The brokers' listener must be one without SASL.
package main

import (
	"crypto/hkdf"
	"crypto/sha256"
	"flag"
	"log"
	"os"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// A real gateway reads these from its configuration.
var (
	passwords = map[string]string{"alice": "alice-secret", "bob": "bob-secret"}
	prefixes  = grants{"alice": {"alice.", "shared."}, "bob": {"bob.", "shared."}}
)

func main() {
	listen := flag.String("listen", "127.0.0.1:19092", "`ADDRESS` to listen at")
	bootstrap := flag.String("bootstrap", "127.0.0.1:9092", "`ADDRESSES` of brokers")
	rate := flag.Int("quota", 10_000_000, "`BYTES` per second that each user may produce and consume")
	delay := flag.Duration("key-delay", time.Second, "`TIME` that the simulated key service takes")
	verbose := flag.Bool("v", false, "log each request")
	flag.Parse()
	if *rate <= 0 {
		log.Fatal("-quota: want a number above 0")
	}
	secret := os.Getenv("GATEWAY_SECRET")
	if secret == "" {
		log.Print("GATEWAY_SECRET is not set, so anybody can derive the keys")
	}
	fetchKey := func(topic string) ([]byte, error) {
		time.Sleep(*delay)
		return hkdf.Key(sha256.New, []byte(secret), nil, topic, 32)
	}
	o := options(*rate, fetchKey)
	if *verbose {
		o.Observe = func(x proxy.Exchange) {
			log.Printf("user=%q client=%q api=%v code=%v", x.Principal.Name, x.ClientID, x.Key, x.ErrorCode)
		}
	}
	s, err := proxy.NewServer(proxy.ServerOptions{Options: o, Listen: *listen, Bootstrap: []string{*bootstrap}})
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}

// options puts the policies in order: a denied request costs neither quota nor a key.
func options(rate int, fetchKey func(topic string) ([]byte, error)) proxy.Options {
	return proxy.Options{
		SASL:    true, // refuses other requests until login has accepted the client
		Handler: proxy.Chain(login(passwords), access(prefixes), quota(rate), encryption(fetchKey)),
	}
}
