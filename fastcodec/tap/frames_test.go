// The frames that the tests pass to a Tap.

package tap

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// Bodies of Metadata v0.
var askAll, noMetadata = make([]byte, 4), make([]byte, 8)

func join(parts ...[]byte) []byte { return slices.Concat(parts...) }
func bare(token string) []byte    { return fastcodec.AppendBytes(nil, []byte(token)) }
func text(s string) []byte        { return fastcodec.AppendString(nil, []byte(s)) }

func appendInt32(b []byte, v int32) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }

func request(key fastcodec.APIKey, version int16, id int32, client string, body ...byte) []byte {
	head := appendInt32(nil, int32(key)<<16|int32(version))
	return fastcodec.AppendBytes(nil, join(appendInt32(head, id), text(client), body))
}

func response(id int32, body ...byte) []byte {
	return fastcodec.AppendBytes(nil, join(appendInt32(nil, id), body))
}

func handshake(version int16, id int32, mechanism string) []byte {
	return request(fastcodec.SaslHandshake, version, id, "me", text(mechanism)...)
}

func accepted(id int32) []byte { return response(id, make([]byte, 6)...) }

func authenticate(id int32, token string) []byte {
	return request(fastcodec.SaslAuthenticate, 0, id, "me", bare(token)...)
}

func authenticated(id int32, code byte) []byte { return response(id, 0, code, 0xff, 0xff, 0, 0, 0, 0) }

// said is one frame of a conversation.
type said struct {
	response bool
	key      fastcodec.APIKey
	version  int16
	frame    []byte
}

// conversations returns those of the captures, one per connection.
func conversations(t testing.TB) (talks [][]said) {
	captured, err := conform.Captures()
	if err != nil || len(captured) == 0 {
		t.Fatal("no captures", err)
	}
	type connection struct {
		file      string
		tap, conn int
	}
	at := map[connection]int{}
	for _, c := range captured {
		id := connection{c.File, c.Tap, c.Conn}
		if _, ok := at[id]; !ok {
			at[id] = len(talks)
			talks = append(talks, nil)
		}
		talks[at[id]] = append(talks[at[id]], said{c.Response(), c.Key, c.Version, c.Frame})
	}
	return talks
}
