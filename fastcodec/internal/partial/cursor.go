package partial

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"sync"
)

// Cursors encrypts the names in cursors. The next page of a list may begin at a topic that the
// client must not see, and yet the client has to send that name back. The zero value is ready to
// use, with a random key.
type Cursors struct {
	once sync.Once
	aead cipher.AEAD
}

// sealedMark begins a sealed name. Kafka allows it in no topic's name.
const sealedMark = "~sealed~"

// IsSealed reports whether name has the form of a result of Seal.
func IsSealed(name []byte) bool { return bytes.HasPrefix(name, []byte(sealedMark)) }

// Seal returns a text that only Open can turn into name. It allocates nothing if scratch has room
// for three times the name and 100 bytes.
func (c *Cursors) Seal(scratch, name []byte) []byte {
	encrypted := c.cipher().Seal(scratch[:0], nil, name, nil)
	return base64.RawURLEncoding.AppendEncode(append(encrypted[len(encrypted):], sealedMark...), encrypted)
}

// Open returns the name that c has sealed, using scratch as Seal does. For any other text, such as
// the cursor of another process, it returns the empty name, with which the list begins again.
func (c *Cursors) Open(scratch, sealed []byte) []byte {
	b, err := base64.RawURLEncoding.AppendDecode(scratch[:0], bytes.TrimPrefix(sealed, []byte(sealedMark)))
	if err == nil {
		b, err = c.cipher().Open(b[len(b):], nil, b, nil)
	}
	if err != nil {
		return []byte{}
	}
	return b
}

func (c *Cursors) cipher() cipher.AEAD {
	c.once.Do(func() {
		key := make([]byte, 32)
		rand.Read(key)
		block, err := aes.NewCipher(key)
		if err == nil {
			c.aead, err = cipher.NewGCMWithRandomNonce(block)
		}
		if err != nil {
			panic(err) // only for a key of the wrong size
		}
	})
	return c.aead
}
