package layout

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// Message reads and writes one version of a message: a request or response body, a
// header, or a data message, as Kafka calls those in records and bytes fields. It is
// immutable: any number of goroutines may use one.
type Message struct {
	schema  *schema.Message
	version int16
	root    *message.Struct
	program *message.Program
	scans   scans
}

// For returns the request or response of an API at a version. The error wraps
// fastcodec.ErrUnknownAPI or fastcodec.ErrVersion.
func For(key fastcodec.APIKey, response bool, version int16) (*Message, error) {
	return byKey.get(bodyID{key, response}, version, func() (*schema.Message, error) {
		if !key.Known() {
			return nil, fastcodec.UnsupportedVersion(key, !response, version)
		}
		api, err := schema.ByKey(int16(key))
		if err != nil {
			return nil, err
		}
		for _, m := range api.Messages {
			if m.Kind == schema.Response == response {
				return m, nil
			}
		}
		return nil, fastcodec.UnsupportedVersion(key, !response, version)
	})
}

// ForResponse returns the message of a response body, given API and version of the
// request. That is For(key, true, version), unless a broker that doesn't support the
// version of an ApiVersions request has answered in version 0.
func ForResponse(key fastcodec.APIKey, version int16, body []byte) (*Message, error) {
	return For(key, true, fastcodec.ResponseBodyVersion(key, version, body, func(body []byte, version int16) bool {
		m, err := For(key, true, version)
		if err != nil {
			return false
		}
		end, err := m.Check(body)
		return err == nil && end == len(body)
	}))
}

// Named returns a message by Kafka's name for it, such as "FetchRequest",
// "RequestHeader" or "VotersRecord". The error wraps fastcodec.ErrUnknownAPI or
// fastcodec.ErrVersion.
func Named(name string, version int16) (*Message, error) {
	return byName.get(name, version, func() (*schema.Message, error) {
		m, err := schema.ByName(name)
		if err != nil {
			return nil, &fastcodec.Error{Message: name, Version: version, Offset: -1, Err: fastcodec.ErrUnknownAPI}
		}
		return m, nil
	})
}

// Compile returns the message of any schema. It is for packages of this module, whose
// tests have schemas of their own. The result isn't kept.
func Compile(m *schema.Message, version int16) (*Message, error) {
	return newVersions(m).at(version)
}

// Name returns Kafka's name for the message, such as "FetchRequest".
func (m *Message) Name() string { return m.schema.Name }

// Version returns the message's version.
func (m *Message) Version() int16 { return m.version }

// Versions returns the lowest and the highest version that the message exists in.
func (m *Message) Versions() (lowest, highest int16) {
	return m.schema.Valid.Min, m.schema.Valid.Max
}

// Flexible reports whether the version has compact lengths and tagged fields.
func (m *Message) Flexible() bool { return m.root.Flexible }

// Key returns the API key. ok is false for headers and data messages.
func (m *Message) Key() (key fastcodec.APIKey, ok bool) {
	return fastcodec.APIKey(m.schema.API.Key), m.schema.API.Key >= 0
}

// HeaderVersion returns the version of the header before a request or response.
func (m *Message) HeaderVersion() int16 { return m.schema.HeaderVersion(m.version) }

// Check checks every field of body and returns the offset after the last one; the
// bytes after it are legal. It is much faster than Walk. All that it allocates is the
// error, a *fastcodec.Error.
func (m *Message) Check(body []byte) (end int, err error) {
	if len(body) > message.MaxInput {
		return 0, m.errorOf(fastcodec.ErrFrameSize, "at most 2 GiB")
	}
	if end = m.end(body); end >= 0 {
		return end, nil
	}
	// Only the walker knows why.
	if _, err = m.Walk(body, nil); err == nil {
		return 0, m.errorOf(fastcodec.ErrShort, "a body on which Check and Walk agree") // a bug: tests and fuzzing look for it
	}
	return 0, err
}

// end is like Check, but a negative result is all that it says of a malformed body.
func (m *Message) end(body []byte) int {
	var r message.Reader
	end := r.Read(body, m.program, 0, 1, nil)
	r.Close()
	return end
}

var walkers = sync.Pool{New: func() any { return new(walker) }}

// errorOf returns an error about the message as a whole.
func (m *Message) errorOf(err error, want string) error {
	return &fastcodec.Error{Message: m.schema.Name, Version: m.version, Offset: -1, Err: err, Want: want}
}

// bodyID names a request or response body.
type bodyID struct {
	key      fastcodec.APIKey
	response bool
}

var (
	byKey  cache[bodyID]
	byName cache[string]
)

// cache keeps compiled messages for good: there are few, and each is small. Looking
// one up takes no lock and allocates nothing.
type cache[K comparable] struct {
	messages atomic.Pointer[map[K]*versions] // replaced, never changed
	mu       sync.Mutex                      // held while replacing it
}

// get returns the message k at a version. load finds its schema when k is new.
func (c *cache[K]) get(k K, version int16, load func() (*schema.Message, error)) (*Message, error) {
	if all := c.messages.Load(); all != nil {
		if v := (*all)[k]; v != nil {
			return v.at(version)
		}
	}
	v, err := c.add(k, load)
	if err != nil {
		return nil, err
	}
	return v.at(version)
}

func (c *cache[K]) add(k K, load func() (*schema.Message, error)) (*versions, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := map[K]*versions{}
	if all := c.messages.Load(); all != nil {
		if v := (*all)[k]; v != nil {
			return v, nil
		}
		next = maps.Clone(*all)
	}
	m, err := load()
	if err != nil {
		return nil, err
	}
	v := newVersions(m)
	next[k] = v
	c.messages.Store(&next)
	return v, nil
}

// versions has a message at each of its versions, compiled or not.
type versions struct {
	schema   *schema.Message
	compiled []atomic.Pointer[Message] // from the lowest version on
}

func newVersions(m *schema.Message) *versions {
	n := int(m.Valid.Max) - int(m.Valid.Min) + 1
	return &versions{schema: m, compiled: make([]atomic.Pointer[Message], max(n, 0))}
}

// at returns the message at a version. If two goroutines compile the same version,
// the first to finish wins.
func (v *versions) at(version int16) (*Message, error) {
	valid := v.schema.Valid
	if !valid.Has(version) {
		return nil, fastcodec.VersionError(v.schema.Name, version, valid.Min, valid.Max)
	}
	p := &v.compiled[version-valid.Min]
	if m := p.Load(); m != nil {
		return m, nil
	}
	root := message.New(v.schema, version)
	var b message.Builder
	b.Struct(root)
	m := &Message{schema: v.schema, version: version, root: root, program: b.Program()}
	if !p.CompareAndSwap(nil, m) {
		m = p.Load()
	}
	return m, nil
}
