// False names, in the part "denials". A broker refuses Metadata v11 if a topic has an id, and its refusal
// repeats the request's name and id. A proxy that learns this pair takes one topic for another.

package main

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

const (
	metadataWithRefusedID = 11
	produceByID           = 13
	deleteTopicsByID      = 6

	plainValue  = "the plain value"
	maskedValue = "the masked value"
)

// The users, who are told apart by their client ids. Each may describe both topics.
const (
	intruder = "intruder" // has all rights on the open topic, and sends the false name
	neighbor = "neighbor" // has all rights on the open topic
	owner    = "owner"    // has all rights on the secret topic
)

// A forgery is an attempt that gives a topic's id a false name.
type forgery struct {
	attempt
	falseName string
	id        fastcodec.UUID
	refusal   fastcodec.ErrorCode // the broker's
}

// falseNames gives each of two topics the other's name, and then probes Permit and a mask.
func (x *interop) falseNames(direct *kgo.Client) error {
	var failed error
	for _, victim := range []string{"secret", "open"} {
		f := forgery{attempt: attempt{interop: x, direct: direct, name: "false-name-of-" + victim}}
		_, err := f.run(func(*attempt) (int, error) {
			f.falseName, f.id = f.openName(), f.secret
			if victim == "open" {
				f.falseName, f.id = f.ban.topic, f.open
			}
			return 0, f.probeAll()
		})
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("after a false name for the %s topic:\n%w", victim, err))
			continue
		}
		fmt.Printf("denials: a false name for the %s topic, repeated with %v, changes no right and no mask\n", victim, f.refusal)
	}
	return failed
}

func (f *forgery) openName() string { return f.name + "-open" }

// probeAll writes a record to each topic, and runs each probe at a proxy of its own.
func (f *forgery) probeAll() error {
	for _, topic := range []string{f.openName(), f.ban.topic} {
		record := kgo.Record{Topic: topic, Value: []byte(plainValue)}
		if err := f.direct.ProduceSync(f.deadline, &record).FirstErr(); err != nil {
			return err
		}
	}
	var err error
	if f.refusal, err = f.forge(f.cluster.addresses(brokerPort)[0]); err != nil {
		return fmt.Errorf("at the broker: %w", err)
	}
	const denied = fastcodec.CodeTopicAuthorizationFailed
	probes := []struct {
		what    string
		options proxy.Options
		user    string
		send    func(*client.Conn, fastcodec.UUID) (outcome, error)
		topic   fastcodec.UUID
		want    outcome
	}{
		{"reading the open topic", f.permit(), neighbor, f.read, f.open, outcome{value: plainValue}},
		{"reading the secret topic", f.permit(), owner, f.read, f.secret, outcome{value: plainValue}},
		{"reading the topic without a mask", f.mask(), neighbor, f.read, f.open, outcome{value: plainValue}},
		{"reading the topic with a mask", f.mask(), intruder, f.read, f.secret, outcome{value: maskedValue}},
		{"reading the secret topic", f.permit(), intruder, f.read, f.secret, outcome{code: denied}},
		{"writing the secret topic", f.permit(), intruder, f.write, f.secret, outcome{code: denied}},
		{"deleting the secret topic", f.permit(), intruder, f.delete, f.secret, outcome{code: denied}},
	}
	var failed error
	for _, p := range probes {
		c, err := f.connectAfterForging(p.options, p.user)
		if err != nil {
			return errors.Join(failed, err)
		}
		got, err := p.send(c, p.topic)
		if err == nil && got != p.want {
			err = fmt.Errorf("got %v, want %v", got, p.want)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s as %s: %w", p.what, p.user, err))
		}
	}
	return failed
}

// permit returns the options of a proxy that enforces the users' rights.
func (f *forgery) permit() proxy.Options {
	var identify proxy.Handler
	identify.HandleRequest(proxy.AnyAPI, func(r *proxy.Request) {
		r.Session().Value = r.ClientID()
	})
	topicOf := map[any]string{intruder: f.openName(), neighbor: f.openName(), owner: f.ban.topic}
	permit := proxy.Permit(func(s *proxy.Session, a layout.Action) bool {
		if a.Resource != fastcodec.ACLResourceTopic {
			return false
		}
		return a.Operation == fastcodec.ACLOperationDescribe || string(a.Name) == topicOf[s.Value]
	})
	return proxy.Options{Handler: proxy.Chain(&identify, permit)}
}

// mask returns the options of a proxy that masks the secret topic.
func (f *forgery) mask() (o proxy.Options) {
	o.Edits.Records.Response = func(t rewrite.Topic) func(records.Record, *records.Edit) {
		if t.Name != f.ban.topic {
			return nil
		}
		return func(_ records.Record, e *records.Edit) { e.ReplaceValue([]byte(maskedValue)) }
	}
	return o
}

// connectAfterForging starts a proxy, sends the false name through it, and then connects as user.
func (f *forgery) connectAfterForging(o proxy.Options, user string) (*client.Conn, error) {
	s, err := f.startServer(o)
	if err != nil {
		return nil, err
	}
	f.cleanups = append(f.cleanups, s.Close)
	code, err := f.forge(s.Addr().String())
	if err != nil {
		return nil, fmt.Errorf("at the proxy: %w", err)
	}
	if code != f.refusal {
		return nil, fmt.Errorf("the proxy refuses the false name with %v, want the broker's %v", code, f.refusal)
	}
	return f.dialAs(user, s.Addr().String())
}

// forge sends the false name, and returns the code of the refusal. It fails unless a refusal repeats the pair.
func (f *forgery) forge(address string) (fastcodec.ErrorCode, error) {
	c, err := f.dialAs(intruder, address)
	if err != nil {
		return 0, err
	}
	req := metadata.RequestData{Topics: []metadata.RequestTopicData{{Topic: []byte(f.falseName), TopicID: f.id}}}
	var resp metadata.Response
	if err := c.DoVersion(f.deadline, metadataWithRefusedID, &req, &resp); err != nil {
		return 0, err
	}
	for t := range resp.Topics().All() {
		if t.ErrorCode() != fastcodec.CodeNone && string(t.Topic()) == f.falseName && t.TopicID() == f.id {
			return t.ErrorCode(), nil
		}
	}
	return 0, fmt.Errorf("no refusal repeats the name %s with the id %v", f.falseName, f.id)
}

// An outcome is the result of a request for one topic.
type outcome struct {
	code  fastcodec.ErrorCode
	value string // of the record, if one was fetched
}

func (o outcome) String() string { return fmt.Sprintf("%v with the value %q", o.code, o.value) }

var errNoResult = errors.New("the response lacks the topic")

func (f *forgery) read(c *client.Conn, topic fastcodec.UUID) (outcome, error) {
	var resp fetch.Response
	if err := c.DoVersion(f.deadline, fetchByID, fetchOf("", topic), &resp); err != nil {
		return outcome{}, err
	}
	for p := range resp.Partitions() {
		o := outcome{code: p.ErrorCode()}
		for _, value := range []string{maskedValue, plainValue} {
			if bytes.Contains(p.Records(), []byte(value)) {
				o.value = value
			}
		}
		return o, nil
	}
	return outcome{}, errNoResult
}

func (f *forgery) write(c *client.Conn, topic fastcodec.UUID) (outcome, error) {
	var b records.Builder
	defer b.Release()
	b.Begin(records.NewBatchHeader())
	b.Append(time.Now().UnixMilli(), nil, []byte("forged"))
	batch, err := b.Finish()
	if err != nil {
		return outcome{}, err
	}
	req := produce.NewRequestData()
	req.AddPartition(nil, topic, 0).Records = batch
	var resp produce.Response
	if err := c.DoVersion(f.deadline, produceByID, &req, &resp); err != nil {
		return outcome{}, err
	}
	for p := range resp.Partitions() {
		return outcome{code: p.ErrorCode()}, nil
	}
	return outcome{}, errNoResult
}

func (f *forgery) delete(c *client.Conn, topic fastcodec.UUID) (outcome, error) {
	req := deletetopics.NewRequestData()
	req.Topics = []deletetopics.RequestTopicData{{TopicID: topic}}
	var resp deletetopics.Response
	if err := c.DoVersion(f.deadline, deleteTopicsByID, &req, &resp); err != nil {
		return outcome{}, err
	}
	for t := range resp.Topics().All() {
		return outcome{code: t.ErrorCode()}, nil
	}
	return outcome{}, errNoResult
}
