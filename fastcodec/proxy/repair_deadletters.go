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
	"github.com/kafkawire/kafkawire/fastcodec/internal/deadletter"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

const (
	deadLetterSetting = "errors.deadletterqueue.topic.name.prefix"

	brokersVersion, configsVersion = 4, 1 // of Metadata and DescribeConfigs; brokers since 1.1 serve both
)

// checkDeadLetters refuses a request if the edits give a dead-letter topic a name that the broker
// wouldn't write to. It pauses the request while the broker is asked.
func (r *Request) checkDeadLetters() {
	p, _ := r.Value.(*deadLetterPrefix)
	r.Value = nil
	for n := range r.message().Names(r.body()) { // the Rewriter reports a malformed body
		if n.Entity != layout.EntityTopic || n.Type != fastcodec.ConfigResourceGroup {
			continue
		}
		name := r.session.brokersTopic(n.Text)
		if name == nil || bytes.Equal(name, n.Text) {
			continue
		}
		if r.session.upstream.controller { // it serves no Metadata, and describes no broker
			r.Refuse(fastcodec.CodeInvalidConfig, fmt.Sprintf("dead letters could be lost: the proxy renames their topic, and can't read the brokers' %s "+
				"at a controller; send this request to a broker", deadLetterSetting))
			return
		}
		if p == nil {
			p = new(deadLetterPrefix)
		}
		switch err := p.ask(r); {
		case err != nil:
			r.Close(err)
		case !r.forwards():
			r.Value = p
		case !bytes.HasPrefix(name, p.value):
			r.Refuse(fastcodec.CodeInvalidConfig, fmt.Sprintf("dead letters would be lost: the proxy renames their topic, and the broker's %s is %q; "+
				"set it to the empty string", deadLetterSetting, p.value))
		case p.unknown && deadletter.IsTopic(n.Text) && !deadletter.IsTopic(name):
			r.Refuse(fastcodec.CodeInvalidConfig, fmt.Sprintf("dead letters could be lost: the proxy renames their topic, and can't read the broker's %s; "+
				"if that is empty, choose a topic that doesn't begin with %q", deadLetterSetting, deadletter.Prefix))
		case p.unknown:
			r.session.warnOfTopic(string(name), "dead-letter topic couldn't be checked", fmt.Errorf("topic %q: brokers drop its dead letters unless it begins with their %s: "+
				"set that to the empty string, or let the client have DESCRIBE_CONFIGS on the cluster, so that the proxy can read it", name, deadLetterSetting))
		}
		if !r.forwards() {
			return
		}
	}
}

// brokersTopic returns the name that the edits give a topic in requests, or nil.
func (s *Session) brokersTopic(name []byte) []byte {
	return bytes.Clone(s.ids.edited(s.edits().topics.Request, name))
}

// deadLetterPrefix holds what a broker has told of its setting.
type deadLetterPrefix struct {
	brokers, configs question
	value            []byte
	unknown          bool // as it is without DESCRIBE_CONFIGS on the cluster
}

// ask reads the setting, or pauses r. It asks about each broker: a broker describes only itself, and a
// session need not know which one it has reached.
func (p *deadLetterPrefix) ask(r *Request) error {
	body := r.ask(&p.brokers, &metadata.RequestData{Topics: []metadata.RequestTopicData{}}, brokersVersion)
	if body == nil {
		return nil
	}
	var resp metadata.Response
	if err := resp.Parse(body, brokersVersion); err != nil {
		return err
	}
	var req describeconfigs.RequestData
	for b := range resp.Brokers().All() {
		req.Resources = append(req.Resources, describeconfigs.RequestResourceData{ResourceType: fastcodec.ConfigResourceBroker,
			ResourceName: strconv.AppendInt(nil, int64(b.NodeID()), 10), ConfigurationKeys: [][]byte{[]byte(deadLetterSetting)}})
	}
	if req.Resources == nil || r.ask(&p.configs, &req, configsVersion) == nil {
		return nil
	}
	return p.readConfigs(p.configs.reply)
}

func (p *deadLetterPrefix) readConfigs(body []byte) error {
	var resp describeconfigs.Response
	if err := resp.Parse(body, configsVersion); err != nil {
		return err
	}
	p.unknown = resp.Results().Len() > 0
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
