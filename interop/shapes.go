// The part "shapes": one Handler that knows only the newest shapes of messages, and clients that send older ones.

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

const (
	protectedTopic = "shapes-protected"
	skippingGroup  = "shapes-skipping" // the prefix of the groups that begin at skippedTo
	skippedTo      = 7
)

// shapesPolicy protects a topic from deletion, and edits the offsets of some groups.
type shapesPolicy struct {
	mu     sync.Mutex
	shapes map[string]bool // that its rules have met
}

// note notes that a rule has met a version. first is the first version of the newest shape.
func (p *shapesPolicy) note(key fastcodec.APIKey, version, first int16) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shapes[fmt.Sprintf("%v, newest shape: %t", key, version >= first)] = true
}

func (p *shapesPolicy) protect(r *proxy.Request) {
	req, ok := r.View[deletetopics.Request]()
	if !ok {
		return
	}
	for t := range req.Topics().All() {
		if string(t.Topic()) == protectedTopic {
			p.note(r.Key(), r.Version(), 6)
			r.Refuse(fastcodec.CodeTopicAuthorizationFailed, "the topic is protected")
			return
		}
	}
}

func (p *shapesPolicy) skip(r *proxy.Response) {
	r.Edit[offsetfetch.Response](func(d *offsetfetch.ResponseData) {
		for _, g := range d.Groups {
			if !strings.HasPrefix(string(g.GroupID), skippingGroup) {
				continue
			}
			p.note(r.Key(), r.Version(), 8)
			for _, t := range g.Topics {
				for i := range t.Partitions {
					t.Partitions[i].CommittedOffset = skippedTo
				}
			}
		}
	})
}

func (x *interop) shapes() error {
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Minute)
	defer cancel()
	direct, err := kgo.NewClient(kgo.SeedBrokers(x.cluster.addresses(brokerPort)...), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer direct.Close()
	admin := kadm.NewClient(direct)
	if err := createTopics(ctx, admin, 1, 1, protectedTopic); err != nil {
		return err
	}
	for offset := range 10 {
		if err := direct.ProduceSync(ctx, &kgo.Record{Topic: protectedTopic, Value: fmt.Append(nil, "offset-", offset)}).FirstErr(); err != nil {
			return err
		}
	}

	policy := &shapesPolicy{shapes: map[string]bool{}}
	var h proxy.Handler
	h.HandleRequest(fastcodec.DeleteTopics, policy.protect)
	h.HandleResponse(fastcodec.OffsetFetch, policy.skip)
	s, err := x.startServer(proxy.Options{Handler: &h})
	if err != nil {
		return err
	}
	defer s.Close()
	address := s.Addr().String()

	// The consumers also show that the topic has survived.
	if err := errors.Join(deletionsAreRefused(ctx, address), x.groupsBeginAtTheEdit(ctx, address)); err != nil {
		return err
	}
	policy.mu.Lock()
	defer policy.mu.Unlock()
	if len(policy.shapes) != 4 {
		return fmt.Errorf("the clients didn't send both shapes of both APIs, but only %q", slices.Sorted(maps.Keys(policy.shapes)))
	}
	fmt.Println("shapes: one Handler refuses the deletions of kafka-go and franz-go, and edits a group's offsets for kcat and Java")
	return nil
}

func deletionsAreRefused(ctx context.Context, address string) error {
	transport := new(kafkago.Transport)
	defer transport.CloseIdleConnections()
	older := kafkago.Client{Addr: kafkago.TCP(address), Transport: transport}
	resp, err := older.DeleteTopics(ctx, &kafkago.DeleteTopicsRequest{Topics: []string{protectedTopic}})
	if err == nil {
		err = resp.Errors[protectedTopic]
	}
	if !errors.Is(err, kafkago.TopicAuthorizationFailed) {
		return fmt.Errorf("kafka-go's deletion wasn't refused: %v", err)
	}

	newer, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer newer.Close()
	if _, err := kadm.NewClient(newer).DeleteTopic(ctx, protectedTopic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("franz-go's deletion wasn't refused: %v", err)
	}
	return nil
}

// groupsBeginAtTheEdit lets kcat and Java each read the first record of a group that is edited, and of one that isn't.
func (x *interop) groupsBeginAtTheEdit(ctx context.Context, address string) error {
	box, err := x.startTools(io.Discard)
	if err != nil {
		return err
	}
	defer box.end()
	readers := map[string]func(group string) ([]byte, error){
		"kcat": func(group string) ([]byte, error) {
			return exec.CommandContext(ctx, "kcat", "-b", address, "-G", group, "-c", "1", "-X", "auto.offset.reset=earliest", protectedTopic).Output()
		},
		"java": func(group string) ([]byte, error) {
			out, _, err := box.run("", "org.apache.kafka.tools.consumer.ConsoleConsumer",
				"--bootstrap-server", address, "--group", group, "--topic", protectedTopic, "--from-beginning", "--max-messages", "1")
			return out, err
		},
	}
	for client, read := range readers {
		for group, first := range map[string]int{skippingGroup: skippedTo, "shapes-other": 0} {
			out, err := read(group + "-" + client)
			if want := fmt.Sprint("offset-", first); err != nil || !strings.Contains(string(out), want) {
				return fmt.Errorf("%s in the group %s: got %q and the error %v, want %s", client, group, out, err, want)
			}
		}
	}
	return nil
}
