package page

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// examples has the recorded exchange that shows the most, for each API.
type examples map[fastcodec.APIKey]exchange

const inventedOrigin = "with invented values"

// frame returns a message at a version. If the recorded exchange has another version, the frame
// contains the recorded values, and invented ones for fields without any.
func (x examples) frame(m *schema.Message, v int16) (data []byte, origin string, err error) {
	e, found := x[fastcodec.APIKey(m.API.Key)]
	i := 0
	if m.Kind == schema.Response {
		i = 1
	}
	var given map[string]any
	switch {
	case found && e.version == v:
		return e.frames[i], "recorded from " + e.origin, nil
	case found:
		origin = fmt.Sprintf("with the values of a recorded v%d", e.version)
		given, err = decode(m, e.version, e.bodies[i])
		if err != nil {
			return nil, "", err
		}
	default:
		origin = inventedOrigin
		e.correlation, e.client = 7, []byte("my-app")
	}
	body, err := encode(m, v, given)
	if err != nil {
		return nil, "", err
	}
	data, err = frameOf(m, v, e.correlation, e.client, body)
	return data, origin, err
}

// best returns the recorded version of a message, or the latest one if there is none.
func (x examples) best(m *schema.Message) int16 {
	if e, ok := x[fastcodec.APIKey(m.API.Key)]; ok {
		return e.version
	}
	return m.Valid.Max
}

// frameOf returns the frame of a body, or the body if its message has no frame.
func frameOf(m *schema.Message, v int16, correlation int32, client, body []byte) ([]byte, error) {
	key, raw := fastcodec.APIKey(m.API.Key), fastcodec.Raw(body)
	switch {
	case m.Kind == schema.Response:
		return fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: key, Version: v, CorrelationID: correlation}, &raw)
	case m.Kind != schema.Request:
		return body, nil
	case m.HeaderVersion(v) == 0:
		client = nil // the header has none
	}
	return fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: key, Version: v, CorrelationID: correlation, ClientID: client}, &raw)
}

// encode returns a body with the given values in JSON form, and invented ones for the other
// fields.
func encode(m *schema.Message, v int16, given map[string]any) ([]byte, error) {
	text, err := json.Marshal(exampleOf(m, v).structure(m.Root, given))
	if err != nil {
		return nil, err
	}
	lm, err := layout.Named(m.Name, v)
	if err != nil {
		return nil, err
	}
	return lm.AppendFromJSON(nil, text)
}

// decode returns a body in JSON form.
func decode(m *schema.Message, v int16, body []byte) (value map[string]any, err error) {
	lm, err := layout.Named(m.Name, v)
	if err != nil {
		return nil, err
	}
	text, _, err := lm.AppendJSON(nil, body)
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return value, d.Decode(&value)
}

// example makes the body of a message.
type example struct {
	version int16
	topic   string // name of invented topics
}

func exampleOf(m *schema.Message, v int16) example {
	if slices.Equal(m.API.Listeners, []string{"controller"}) {
		return example{v, "__cluster_metadata"}
	}
	return example{v, "orders"}
}

func (x example) structure(s *schema.Struct, given map[string]any) map[string]any {
	all := map[string]any{}
	for _, f := range schema.FieldsAt(s, x.version) {
		name := schema.JSONName(f.Name)
		value, ok := given[name]
		switch {
		case value == nil && ok && f.Nullable.Has(x.version):
			all[name] = nil
		case f.Tagged.Has(x.version) && !ok && given != nil:
			// The recorded message does without it.
		case f.Array:
			all[name] = x.array(f, value)
		default:
			all[name] = x.value(f, value)
		}
	}
	return all
}

func (x example) array(f *schema.Field, given any) []any {
	elements, ok := given.([]any)
	if !ok {
		return []any{x.value(f, nil)}
	}
	all := make([]any, len(elements))
	for i, e := range elements {
		all[i] = x.value(f, e)
	}
	return all
}

// value returns a value, or an element of an array. It is invented if none is given.
func (x example) value(f *schema.Field, given any) any {
	switch {
	case f.Struct != nil:
		fields, _ := given.(map[string]any)
		return x.structure(f.Struct, fields)
	case given != nil:
		return given
	}
	return x.invent(f)
}

const inventedHost, inventedPort, inventedProducer = "kafka-1.example.com", 9092, 4001

// invented has natural values for fields without a mark, by the end of their name in either case.
var invented = []struct {
	name  string
	value any
}{
	{"RequestApiVersion", 12},
	{"CorrelationId", 7},
	{"ClientId", "my-app"},
	{"ClientHost", "/10.0.0.17"},
	{"Host", inventedHost},
	{"Port", inventedPort},
	{"ProducerId", inventedProducer},
	{"Epoch", 5},
	{"Offset", 1200},
	{"Timestamp", int64(recordTime)},
	{"TimestampMs", int64(recordTime)},
	{"TimeoutMs", 30000},
	{"Mechanism", "SCRAM-SHA-256"},
}

// invent returns a value for a field.
func (x example) invent(f *schema.Field) any {
	switch f.Role {
	case schema.RoleErrorCode, schema.RoleThrottleTime, schema.RolePartition:
		return 0
	case schema.RoleErrorMessage:
		return ""
	case schema.RoleAPIKey:
		return fastcodec.Metadata
	}
	switch f.Endpoint {
	case schema.EndpointHost:
		return inventedHost
	case schema.EndpointPort:
		return inventedPort
	}
	isText := f.Type == schema.String
	for _, e := range f.Entities {
		switch {
		case e.Condition != "":
		case e.Kind == "topic" && isText:
			return x.topic
		case e.Kind == "group":
			return "billing"
		case e.Kind == "transaction":
			return "billing-1"
		case e.Kind == "producer":
			return inventedProducer
		}
	}
	for _, i := range invented {
		if _, ok := i.value.(string); ok == isText && (isText || isInteger(f.Type)) && hasSuffixFold(f.Name, i.name) {
			return i.value
		}
	}
	switch f.Type {
	case schema.Bool:
		return true
	case schema.Float64:
		return 0.5
	case schema.UUID:
		return base64.RawURLEncoding.EncodeToString([]byte("0123456789abcdef"))
	case schema.String:
		return kebab(f.Name)
	case schema.Bytes:
		return []byte(kebab(f.Name))
	case schema.Records:
		batch, _ := someRecords(records.Magic2, records.None) // a test finds errors
		return batch
	}
	if f.Default != "" {
		return json.Number(f.Default)
	}
	return 1
}

func hasSuffixFold(name, end string) bool {
	return len(name) >= len(end) && strings.EqualFold(name[len(name)-len(end):], end)
}

func isInteger(t schema.Type) bool { return schema.Int8 <= t && t <= schema.Int64 }

// kebab returns the words of a name such as MemberId as "member-id".
func kebab(name string) string {
	var text strings.Builder
	for i, c := range name {
		if i > 0 && 'A' <= c && c <= 'Z' {
			text.WriteByte('-')
		}
		text.WriteRune(c)
	}
	return strings.ToLower(text.String())
}
