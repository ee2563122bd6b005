// The messages of a series, for any API.

package proxy

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// serialMark is in all strings and bytes of a message, except in the name of its topic.
const serialMark = "########"

// A messageShape says what is large in a message.
type messageShape struct {
	message parcel // its API, version and direction
	root    *schema.Struct
	padding int           // of strings and bytes
	long    *schema.Field // the array that repeats its element; the others have only one
	foreign bool          // it is about othersTopic, not ownTopic
}

// shapesOf returns one shape with long strings, and one for each array of a request.
func shapesOf(t *testing.T, key fastcodec.APIKey, version int16) []messageShape {
	request := parcel{t: t, key: key, version: version}
	root := rootOf(request)
	shapes := []messageShape{{message: request, root: root, padding: 8 * keptMost}}
	var addArrays func(*schema.Struct)
	addArrays = func(s *schema.Struct) {
		for _, f := range schema.FieldsAt(s, version) {
			if f.Array {
				shapes = append(shapes, messageShape{message: request, root: root, long: f})
			}
			if f.Struct != nil {
				addArrays(f.Struct)
			}
		}
	}
	addArrays(root)
	return shapes
}

func rootOf(p parcel) *schema.Struct {
	api, err := schema.ByKey(int16(p.key))
	p.check(err)
	if p.response {
		return api.Messages[1].Root
	}
	return api.Messages[0].Root
}

func (m messageShape) String() string {
	if m.long == nil {
		return fmt.Sprintf("%v with long strings", m.message.key)
	}
	return fmt.Sprintf("%v with many %s", m.message.key, m.long.Name)
}

// filled returns the message with a body of this shape.
func (m messageShape) filled() parcel {
	p := m.message
	body, err := p.layout().AppendFromJSON(nil, []byte(m.object(m.root)))
	p.check(err)
	p.body = body
	return p
}

// object returns a struct as JSON.
func (m messageShape) object(s *schema.Struct) string {
	var members []string
	for _, f := range schema.FieldsAt(s, m.message.version) {
		value := m.value(f)
		if f == m.long {
			value += strings.Repeat(","+value, keptMost/2) // twice the limit, for elements of 4 bytes
		}
		if f.Array {
			value = "[" + value + "]"
		}
		members = append(members, fmt.Sprintf("%q:%s", schema.JSONName(f.Name), value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// value returns a field, or an element of it, as JSON.
func (m messageShape) value(f *schema.Field) string {
	topic, id := ownTopic, ownID
	if m.foreign {
		topic, id = othersTopic, othersID
	}
	text := serialMark + strings.Repeat("x", m.padding)
	switch f.Type {
	case schema.StructType:
		return m.object(f.Struct)
	case schema.Bool:
		return "false"
	case schema.UUID:
		text = id.String()
	case schema.Records:
		text = ""
	case schema.Bytes:
		text = base64.StdEncoding.EncodeToString([]byte(text))
	case schema.String:
		if f.IsTopicName() {
			text = topic
		}
	default:
		if f.Name == "Acks" {
			return "1" // with 0, a refusal would end the connection
		}
		return "0" // so each request with an epoch begins a session or joins a group
	}
	return `"` + text + `"`
}
