// Dead letters, changes to the cluster, and other requests that reach a denied topic.

package denialtest

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/alteruserscramcredentials"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func settingConfig(resource int8, name, key, value string) *incrementalalterconfigs.RequestData {
	return &incrementalalterconfigs.RequestData{Resources: []incrementalalterconfigs.RequestResourceData{{ResourceType: resource, ResourceName: []byte(name),
		Configs: []incrementalalterconfigs.RequestConfigData{{Name: []byte(key), Value: []byte(value)}}}}}
}

func TestDenialKeepsClientsFromChoosingDeadLetters(t *testing.T) {
	for _, way := range append([]string{"mask"}, waysToDeny...) {
		withBroker(t, way, func(t *testing.T, k *broker) {
			k.denied.Store(true)
			dial := k.proxy(k.policy(way))
			dial("").do(1, settingConfig(fastcodec.ConfigResourceGroup, "g", "errors.deadletterqueue.topic.name", "dlq.mine"), nil)
			dial("").do(1, settingConfig(fastcodec.ConfigResourceGroup, "g", "errors.deadletterqueue.copy.record.enable", "true"), nil)
			if bytes.Contains(k.bodies, []byte("deadletterqueue")) {
				t.Error("the broker sets a dead-letter config")
			}
		})
	}
}

func TestDenialInResponsesStopsWritesAndDeletions(t *testing.T) {
	withBroker(t, "Hide in responses", func(t *testing.T, k *broker) {
		k.denied.Store(true)
		dial, name, q := k.proxy(k.policy("Hide in responses")), []byte(topics[secretID]), produce.RequestData{Acks: 1}
		q.AddPartition(name, secretID, 0).Records = secretBatch()
		dial("").do(11, &q, nil)
		dial("").do(5, &deletetopics.RequestData{TopicNames: [][]byte{name}}, nil)
		if bytes.Contains(k.bodies, name) {
			t.Errorf("the hidden topic reaches the broker in %v", k.got)
		}
	})
}

// Kafka decides on a request when its turn comes, and a Fetch can delay that for weeks.
func TestDenialStopsAQueuedDeletion(t *testing.T) {
	for _, way := range []string{"expiry", "Permit", "Authorize", "RefuseNames", "Request.Refuse", "Hide"} {
		withBroker(t, way, func(t *testing.T, k *broker) {
			var c *client
			if way == "expiry" {
				c = k.proxy(withLogin(proxy.Options{}, 5000))("bob")
			} else {
				c = k.proxy(k.policy(way))("")
			}
			name, waits := []byte(topics[secretID]), fetchSecret(-1, 0)
			waits.MaxWaitMs = 1 << 30
			c.send(12, waits)
			c.send(5, &deletetopics.RequestData{TopicNames: [][]byte{name}})
			time.Sleep(6 * time.Second)
			k.denied.Store(true)
			if k.write(); bytes.Contains(k.bodies, name) {
				t.Error("the topic is deleted after the denial")
			}
		})
	}
}

func changeCluster(dial func(string) *client) {
	dial("").do(0, &alteruserscramcredentials.RequestData{Upsertions: []alteruserscramcredentials.RequestUpsertionData{{Name: []byte("bob"), Mechanism: 1}}}, nil)
	dial("").do(1, settingConfig(fastcodec.ConfigResourceBroker, "1", "log.retention.ms", "1"), nil)
}

func TestDenialKeepsClientsFromChangingTheCluster(t *testing.T) {
	for _, way := range []string{"Authorize", "RefuseNames", "Hide", "prefix"} {
		withBroker(t, way, func(t *testing.T, k *broker) {
			k.denied.Store(true)
			if changeCluster(k.proxy(k.policy(way))); k.got != nil {
				t.Errorf("the broker gets %v", k.got)
			}
		})
	}
}

func TestDenialByPermitOutranksRightsOnTheCluster(t *testing.T) {
	withBroker(t, "all but one name", func(t *testing.T, k *broker) {
		k.denied.Store(true)
		k.write()
		c := k.proxy(proxy.Options{Handler: proxy.Permit(func(s *proxy.Session, a layout.Action) bool { return !k.denies(s, a.Name) })})("")
		name, follower := []byte(topics[secretID]), fetchSecret(-1, 0)
		follower.ReplicaID = 2
		if c.do(12, follower, nil); c.leaks > 0 {
			t.Error("a Fetch with a replica id reads the denied topic")
		}
		if c.do(5, &deletetopics.RequestData{TopicNames: [][]byte{name}}, nil); bytes.Contains(k.bodies, name) {
			t.Error("the denied topic is deleted")
		}
	})
}

func TestDenialKeepsTheAnswerForOtherNames(t *testing.T) {
	withBroker(t, "Produce", func(t *testing.T, k *broker) {
		var h proxy.Handler
		h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) {
			r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
				return map[string]fastcodec.ErrorCode{"refused": fastcodec.CodeTopicAuthorizationFailed}[string(n.Text)]
			})
			var a produce.ResponseData
			a.AddPartition([]byte("stored"), fastcodec.UUID{}, 0)
			a.AddPartition([]byte("refused"), fastcodec.UUID{}, 0)
			r.Answer(&a)
		})
		q := produce.RequestData{Acks: 1}
		q.AddPartition([]byte("stored"), fastcodec.UUID{}, 0)
		q.AddPartition([]byte("refused"), fastcodec.UUID{}, 0)
		var resp produce.Response
		var got []string
		if k.proxy(proxy.Options{Handler: &h})("").do(11, &q, &resp) {
			for p := range resp.Partitions() {
				got = append(got, fmt.Sprint(string(p.Topic()), "=", int(p.ErrorCode())))
			}
		}
		if slices.Sort(got); !slices.Equal(got, []string{"refused=29", "stored=0"}) {
			t.Errorf("got %v", got)
		}
	})
}

func TestDenialOfAUserWithoutAPrefix(t *testing.T) {
	withBroker(t, "empty prefix", func(t *testing.T, k *broker) {
		k.write()
		prefixOf := map[string]string{"alice": "a."}
		c := k.proxy(withLogin(proxy.Options{EditsFor: func(s *proxy.Session) (rewrite.Edits, error) {
			return rewrite.Edits{Topics: rewrite.Prefix(prefixOf[s.Principal().Name])}, nil
		}}, 0))("eve")
		if c.do(12, fetchSecret(-1, 0), nil); c.leaks > 0 {
			t.Error("a user who is no tenant reads a tenant's topic")
		}
	})
}

func TestTenantKeepsFetchSessionsAndDeadLetters(t *testing.T) {
	withBroker(t, "prefix", func(t *testing.T, k *broker) {
		c := k.proxy(k.policy("prefix"))("")
		var resp fetch.Response
		if !c.do(15, fetchSecret(0, 0), &resp) || resp.SessionID() == 0 {
			t.Error("the tenant gets no fetch session")
		}
		c.do(1, settingConfig(fastcodec.ConfigResourceGroup, "g", "errors.deadletterqueue.topic.name", "failed"), nil)
		if !bytes.Contains(k.bodies, []byte("a.failed")) {
			t.Error("the tenant can't choose a dead-letter topic for its own group")
		}
	})
}

func TestClusterCanBeChangedBehindALoggerOrWithPermit(t *testing.T) {
	logs := new(proxy.Handler)
	logs.HandleRequest(proxy.AnyAPI, func(*proxy.Request) {})
	for name, h := range map[string]*proxy.Handler{"a Handler that only logs": logs, "Permit": proxy.Permit(func(*proxy.Session, layout.Action) bool { return true })} {
		withBroker(t, name, func(t *testing.T, k *broker) {
			o := proxy.Options{Handler: h}
			if name == "Permit" {
				o.Edits = k.policy("prefix").Edits
			}
			if changeCluster(k.proxy(o)); len(k.got) != 2 {
				t.Errorf("the broker gets only %v", k.got)
			}
		})
	}
}

func TestDeadLetterConfigCanBeRemoved(t *testing.T) {
	for _, way := range []string{"mask", "Permit", "RefuseNames"} {
		withBroker(t, way, func(t *testing.T, k *broker) {
			q := settingConfig(fastcodec.ConfigResourceGroup, "g", "errors.deadletterqueue.topic.name", "")
			q.Resources[0].Configs[0].ConfigOperation, q.Resources[0].Configs[0].Value = 1, nil // DELETE
			if k.proxy(k.policy(way))("").do(1, q, nil); !bytes.Contains(k.bodies, []byte("deadletterqueue")) {
				t.Error("the broker doesn't get the request")
			}
		})
	}
}
