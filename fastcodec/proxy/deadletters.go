// Dead-letter topics that edits rename.
//
// Brokers accept any such topic in a group's config. If it lacks their prefix, they later drop the
// group's dead letters, and tell no client. So the session asks for that prefix first.

package proxy

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

const (
	deadLetterSetting = "errors.deadletterqueue.topic.name.prefix"
	deadLetterDefault = "dlq."

	brokersVersion, configsVersion = 4, 1 // of Metadata and DescribeConfigs; brokers since 1.1 serve both
)

// checkDeadLetters refuses a request if the edits give a dead-letter topic a name that the broker
// wouldn't write to. It holds the request while the broker is asked.
func (r *Request) checkDeadLetters() {
	p, _ := r.Value.(*deadLetterPrefix)
	r.Value = nil
	for n := range r.message().Names(r.body) { // the Rewriter reports a malformed body
		if n.Entity != layout.EntityTopic || n.Type != fastcodec.ConfigResourceGroup {
			continue
		}
		switch name := r.session.brokersTopic(n.Text); {
		case name == nil || bytes.Equal(name, n.Text):
		case p == nil:
			p = new(deadLetterPrefix)
			r.Value = p
			r.askFor(&metadata.RequestData{Topics: []metadata.RequestTopicData{}}, brokersVersion, p.readBrokers)
		case p.question.Resources != nil:
			r.Value = p
			r.askFor(&p.question, configsVersion, p.readConfigs)
		case !bytes.HasPrefix(name, p.value):
			r.Refuse(fastcodec.CodeInvalidConfig, fmt.Sprintf("dead letters would be lost: the proxy renames their topic, and the broker's %s is %q; "+
				"set it to the empty string", deadLetterSetting, p.value))
		case p.unknown && bytes.HasPrefix(n.Text, []byte(deadLetterDefault)) && !bytes.HasPrefix(name, []byte(deadLetterDefault)):
			r.Refuse(fastcodec.CodeInvalidConfig, fmt.Sprintf("dead letters could be lost: the proxy renames their topic, and can't read the broker's %s; "+
				"if that is empty, choose a topic that doesn't begin with %q", deadLetterSetting, deadLetterDefault))
		}
		if !r.forwards() {
			return
		}
	}
}

// askFor is like askBroker, for the bodies of the question and its response.
func (r *Request) askFor(question fastcodec.Appender, version int16, read func(body []byte) error) {
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: question.APIKey(), Version: version}, question)
	if err != nil {
		r.Close(err)
		return
	}
	r.askBroker(frame, func(frame []byte) error {
		_, body, _ := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], question.APIKey(), version) // serveResponse has checked it
		return read(body)
	})
}

// deadLetterPrefix holds what a broker has told of its setting.
type deadLetterPrefix struct {
	question describeconfigs.RequestData // without Resources once it is answered
	value    []byte
	unknown  bool // as it is without DESCRIBE_CONFIGS on the cluster
}

// readBrokers prepares a question about each broker. A broker describes only itself, and a
// session need not know which one it has reached.
func (p *deadLetterPrefix) readBrokers(body []byte) error {
	var resp metadata.Response
	if err := resp.Parse(body, brokersVersion); err != nil {
		return err
	}
	for b := range resp.Brokers().All() {
		p.question.Resources = append(p.question.Resources, describeconfigs.RequestResourceData{ResourceType: fastcodec.ConfigResourceBroker,
			ResourceName: strconv.AppendInt(nil, int64(b.NodeID()), 10), ConfigurationKeys: [][]byte{[]byte(deadLetterSetting)}})
	}
	return nil
}

func (p *deadLetterPrefix) readConfigs(body []byte) error {
	var resp describeconfigs.Response
	if err := resp.Parse(body, configsVersion); err != nil {
		return err
	}
	p.question.Resources, p.unknown = nil, resp.Results().Len() > 0
	for result := range resp.Results().All() {
		p.unknown = p.unknown && result.ErrorCode() != 0
		for config := range result.Configs().All() {
			if string(config.Name()) == deadLetterSetting {
				p.value = bytes.Clone(config.Value())
			}
		}
	}
	return nil
}
