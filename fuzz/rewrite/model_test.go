// The model of a Rewriter. It edits the values of conform's naive reader, and the naive writer
// encodes them again. So it patches no length, and keeps nothing between frames.

package rewrite

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// A memory is the model's counterpart of a rewrite.Context.
type memory struct {
	protocol          rewrite.Protocol
	keyType, maxBytes *conform.Value // of the request; nil if unknown
}

// failure is the expected error.
type failure struct {
	err    error
	code   fastcodec.ErrorCode  // for Context.Refusal
	hides  bool                 // it is no error inside of an array, which loses the element instead
	path   []fastcodec.PathStep // the first steps of the error's path
	offset int                  // in the body, or -1 if the model doesn't know it
}

func fails(err error) *failure { return &failure{err: err, offset: -1} }

func refuses(code fastcodec.ErrorCode) *failure {
	return &failure{err: rewrite.ErrRefused, code: code, offset: -1}
}

// model computes the result for one frame.
type model struct {
	*input
	*edits
	memory
	batchModel
	lastNode int64  // the last node id that belongs to addresses
	shift    int    // the bytes that edits have added before the current field
	sealed   []byte // the name of a cursor that the client must get encrypted
	inCursor bool   // the current field is the cursor of a response
	unsure   bool   // damage has made a pattern, a batch or an embedded message that the model can't predict

	old, result conform.Value
	trailing    []byte
	odd         conform.Oddity
	malformed   bool
	failure     *failure
}

// predict runs the model.
func predict(in *input, e *edits, known memory) *model {
	m := &model{input: in, edits: e, memory: known, lastNode: -1}
	v, end, odd, err := in.Naive.Read(in.body)
	if err != nil {
		m.malformed = true
		return m
	}
	m.old, m.trailing, m.odd = v, in.body[end:], odd&^(conform.OddDefault|conform.OddOrder|conform.OddBool)
	if !m.response {
		m.remember(m.root(&v))
	}
	m.reader.Budget = e.Records.Budget
	m.reader.Strict = e.Records.Strict && !m.response
	defer m.reader.Release()
	m.result, m.failure = m.structure(in.Naive, v, nil)
	if m.failure == nil && m.limited() {
		m.unsure = m.unsure || m.odd != 0
		m.fit()
	}
	return m
}

// want returns the edited frame.
func (m *model) want() []byte {
	return frameOf(m.header, append(m.Naive.Write(&m.result, nil), m.trailing...))
}

// remember notes what later messages depend on.
func (m *model) remember(request *scope) {
	m.keyType, m.maxBytes = nil, nil
	if m.key == fastcodec.FindCoordinator && m.Version >= 4 && (m.has("group") || m.has("transaction")) {
		m.keyType = request.get("KeyType")
	}
	if m.key == fastcodec.Fetch && m.fetched != nil {
		m.maxBytes = request.get("MaxBytes")
	}
	if v := request.get("ProtocolType"); v != nil && len(v.Bytes) > 0 && m.has("topic") {
		m.protocol = protocolOf(v)
	}
}

func protocolOf(v *conform.Value) rewrite.Protocol {
	if string(v.Bytes) == "consumer" {
		return rewrite.ProtocolConsumer
	}
	return rewrite.ProtocolOther
}

// directed returns the one of two values that is for the direction of the message.
func directed[T any](m *message, request, response T) T {
	if m.response {
		return response
	}
	return request
}

// offsetOf returns the offset of a slice of the body.
func (m *model) offsetOf(content []byte) int { return cap(m.body) - cap(content) }

func lengthSize(f *conform.Field, content []byte) int {
	return len(conform.LengthBytes(len(content), f.Compact, f.Type == "string"))
}

// structure edits the fields in their order. Conditions and edit functions see the old values.
func (m *model) structure(s *conform.Struct, old conform.Value, outer *scope) (v conform.Value, bad *failure) {
	in := &scope{s, &old, outer}
	v = old
	v.Fields = slices.Clone(old.Fields)
	v.Known = slices.Clone(old.Known)
	for i, f := range s.Fields {
		if bad := m.field(in, f, &v.Fields[i]); bad != nil {
			return v, bad
		}
	}
	for _, tag := range old.Tags {
		if i := slices.IndexFunc(s.Tags, func(f *conform.Field) bool { return f.Tag == tag.Number }); i >= 0 {
			v.Known[i] = new(*old.Known[i])
			if bad := m.field(in, s.Tags[i], v.Known[i]); bad != nil {
				return v, bad
			}
		}
	}
	if hasRecords(s) {
		m.endPartition(&scope{s, &v, outer})
	}
	return v, nil
}

func (m *model) field(in *scope, f *conform.Field, v *conform.Value) (bad *failure) {
	index := -1
	if f.Array {
		index, bad = m.array(in, f, v)
	} else {
		bad = m.value(in, f, v)
	}
	if bad != nil {
		bad.path = slices.Insert(bad.path, 0, fastcodec.PathStep{Name: f.Name, Index: int32(index)})
	}
	return bad
}

// array edits an array. index is that of the element that fails, or -1.
func (m *model) array(in *scope, f *conform.Field, v *conform.Value) (index int, bad *failure) {
	if m.key == fastcodec.ElectLeaders && v.Null && m.editsNames("topic") {
		return -1, refuses(fastcodec.CodeClusterAuthorizationFailed)
	}
	if marks := meanings[f].marks; len(marks) > 0 && marks[0].Form == schema.Pattern && len(v.Items) > 0 && m.has("topic") {
		return -1, refuses(fastcodec.CodeInvalidRegularExpression)
	}
	items := slices.Clone(v.Items)
	kept := items[:0]
	for i := range items {
		switch bad := m.value(in, f, &items[i]); {
		case bad == nil:
			kept = append(kept, items[i])
		case !bad.hides:
			return i, bad
		case m.limited():
			m.shift -= len(f.Struct.Write(&v.Items[i], nil))
		}
	}
	v.Items = kept
	return -1, nil
}

// value edits a single value, or an element of an array.
func (m *model) value(in *scope, f *conform.Field, v *conform.Value) (bad *failure) {
	if f.Struct != nil {
		if v.Null {
			return nil
		}
		*v, bad = m.structure(f.Struct, *v, in)
		if m.key == fastcodec.APIVersions {
			return m.offer(f.Name, v.Fields)
		}
		return bad
	}
	means, old := meanings[f], v.Bytes
	if means.Endpoint == schema.EndpointNode {
		m.lastNode = v.Number
	}
	switch {
	case means.Endpoint == schema.EndpointHost, means.Endpoint == schema.EndpointPort:
		bad = m.endpoint(in, means.Endpoint, v)
	case len(means.marks) == 0:
		return nil
	case means.marks[0].Arg == "batches":
		bad = m.records(in, f, v)
	default:
		bad = m.entity(in, means, v)
	}
	switch {
	case old == nil:
	case bad == nil:
		m.shift += lengthSize(f, v.Bytes) + len(v.Bytes) - lengthSize(f, old) - len(old)
	case bad.path == nil:
		bad.offset = m.offsetOf(old) - lengthSize(f, old)
	}
	return bad
}

// endpoint edits the host or the port of an address.
func (m *model) endpoint(in *scope, part schema.Endpoint, v *conform.Value) *failure {
	f := directed(m.message, m.Endpoints.Request, m.Endpoints.Response)
	old := rewrite.Endpoint{
		Key:      m.key,
		NodeID:   int32(cmp.Or(in.address(schema.EndpointNode), &conform.Value{Number: m.lastNode}).Number),
		Host:     in.address(schema.EndpointHost).Bytes,
		Port:     int32(in.address(schema.EndpointPort).Number),
		Listener: cmp.Or(in.address(schema.EndpointListener), &conform.Value{}).Bytes,
		Rack:     cmp.Or(in.address(schema.EndpointRack), &conform.Value{}).Bytes,
	}
	if f == nil || len(old.Host) == 0 {
		return nil
	}
	host, port := f(old)
	if part == schema.EndpointHost {
		return setString(v, bytes.Clone(host))
	}
	if port != old.Port && port != int32(uint16(port)) {
		return fails(rewrite.ErrResult)
	}
	v.Number = int64(port)
	return nil
}

func setString(v *conform.Value, text []byte) *failure {
	if len(text) > math.MaxInt16 {
		return fails(fastcodec.ErrTooLong)
	}
	v.Bytes = text
	return nil
}
