package main

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A keySource returns the key of a topic. It may take long.
type keySource func(topic string) ([]byte, error)

// A keyring fetches the key of each topic once, in the background. Here a name is the same topic for
// all users. If you add a prefix per tenant, pass it to get as part of the name.
type keyring struct {
	sources []keySource
	mu      sync.Mutex
	keys    map[string]*key
}

type key struct {
	loading context.Context // ends when ciphers is set
	ciphers []cipher.AEAD   // one per source
	logged  atomic.Int64    // the minute of the last log line about the topic
}

func (k *key) ready() bool { return k.loading.Err() != nil }

const (
	manyKeys     = 1000
	longestTopic = 249
)

// getIfRoom is like get, for a name that a client may have invented. It returns nil rather than
// add to manyKeys.
func (r *keyring) getIfRoom(topic string) *key {
	r.mu.Lock()
	k, full := r.keys[topic], len(r.keys) >= manyKeys
	r.mu.Unlock()
	if k != nil || full || len(topic) > longestTopic {
		return k
	}
	return r.get(topic)
}

// get returns the key of a topic without waiting for it.
func (r *keyring) get(topic string) *key {
	r.mu.Lock()
	defer r.mu.Unlock()
	if k := r.keys[topic]; k != nil {
		return k
	}
	loading, loaded := context.WithCancel(context.Background())
	k := &key{loading: loading}
	r.keys[topic] = k
	go func() {
		defer loaded()
		for {
			var err error
			if k.ciphers, err = r.load(topic); err == nil {
				return
			}
			log.Printf("no key for %q yet: %v", topic, err)
			time.Sleep(5 * time.Second)
		}
	}()
	return k
}

func (r *keyring) load(topic string) ([]cipher.AEAD, error) {
	ciphers := make([]cipher.AEAD, len(r.sources))
	for i, fetch := range r.sources {
		secret, err := fetch(strings.TrimPrefix(topic, deadLetters)) // brokers copy values as they are
		if err != nil {
			return nil, err
		}
		block, err := aes.NewCipher(secret)
		if err != nil {
			return nil, err
		}
		if ciphers[i], err = cipher.NewGCMWithRandomNonce(block); err != nil {
			return nil, err
		}
	}
	return ciphers, nil
}
