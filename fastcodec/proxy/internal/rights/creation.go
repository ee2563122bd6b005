// Topics that Metadata would create. Kafka asks for CREATE only if a topic is missing.

package rights

import (
	"encoding/binary"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/internal/message"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// FlagVersion is the first version of Metadata that can forbid the creation of topics.
const FlagVersion = 4

func newCreationScan(request *schema.Message, version int16) *message.Scan {
	for _, n := range request.NeedsAt(version) {
		if n.Subject != schema.OnCreated {
			continue
		}
		root := message.New(request, version)
		if i := root.Index(n.Field); i >= 0 {
			var q message.Query
			q.Report(int(q.Keep(&root.Fields[i])), root, &root.Fields[i])
			return q.Compile(root)
		}
	}
	return nil
}

// ForbidCreation clears the flag in the checked body of a Metadata request.
func (api *API) ForbidCreation(body []byte, version int16) {
	var s message.Scanner
	s.Run(body, api.creation[version], func(slot int) bool {
		body[s.Values[slot].At] = 0
		return false
	})
}

// RefuseMissing gives the missing topics in a Metadata response the code of a denied creation.
func RefuseMissing(body []byte, version int16) {
	m, _ := layout.For(fastcodec.Metadata, true, version)
	for code, err := range m.Find(body, layout.EntityErrorCode) {
		if err == nil && fastcodec.ErrorCode(binary.BigEndian.Uint16(code)) == fastcodec.CodeUnknownTopicOrPartition {
			binary.BigEndian.PutUint16(code, uint16(fastcodec.CodeTopicAuthorizationFailed))
		}
	}
}

// A Probe finds out which topics of a Metadata request exist, without creating any.
type Probe struct {
	Question []byte // a frame at FlagVersion

	rename func([]byte) []byte
	exists map[string]bool
}

// NewProbe returns the Probe for a checked request. rename returns the broker's name for a topic.
func NewProbe(m *layout.Message, body []byte, rename func([]byte) []byte) (p *Probe, err error) {
	question, count := make(fastcodec.Raw, 4, len(body)+4), uint32(0)
	for n := range m.Names(body) {
		if len(n.Text) == 0 {
			continue
		}
		if name := rename(n.Text); len(name) > 0 && len(name) <= fastcodec.MaxString {
			question = append(binary.BigEndian.AppendUint16(question, uint16(len(name))), name...)
			count++
		}
	}
	binary.BigEndian.PutUint32(question, count)
	question = append(question, 0) // AllowAutoTopicCreation
	p = &Probe{rename: rename, exists: make(map[string]bool)}
	p.Question, err = fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Metadata, Version: FlagVersion}, &question)
	return p, err
}

// Read notes the topics in the frame that answers the Question.
func (p *Probe) Read(frame []byte) error {
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], fastcodec.Metadata, FlagVersion)
	if err != nil {
		return err
	}
	var response metadata.Response
	if err := response.Parse(body, FlagVersion); err != nil {
		return err
	}
	for t := range response.Topics().All() {
		if t.ErrorCode() == 0 {
			p.exists[string(t.Topic())] = true
		}
	}
	return nil
}

// Exists reports whether the answer had a topic.
func (p *Probe) Exists(name []byte) bool { return p.exists[string(p.rename(name))] }
