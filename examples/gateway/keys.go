package main

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"log"
	"sync"
	"time"
)

// A keyring fetches the key of each topic once, in the background.
type keyring struct {
	fetch func(topic string) ([]byte, error)
	mu    sync.Mutex
	keys  map[string]*key
}

type key struct {
	loading context.Context // ends when aead is set
	aead    cipher.AEAD
}

func (k *key) ready() bool { return k.loading.Err() != nil }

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
			if k.aead, err = r.load(topic); err == nil {
				return
			}
			log.Printf("no key for %q yet: %v", topic, err)
			time.Sleep(5 * time.Second)
		}
	}()
	return k
}

func (r *keyring) load(topic string) (cipher.AEAD, error) {
	secret, err := r.fetch(topic)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
