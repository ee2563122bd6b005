package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/internal/partial"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// hidingSecrets returns the options that hide othersTopic from responses.
func hidingSecrets() []Options {
	return []Options{{Handler: denying()}, {Edits: rewrite.Edits{Topics: rewrite.Names{Response: onSecrets(rewrite.Hide).Request}}}}
}

func (c *trial) answersJSON(text string) {
	c.broker = func(q parcel) []byte {
		q.response = true
		return q.withJSON(text).body
	}
}

func TestAssignmentKeepsAHiddenTopicButItsSubscriptionIsRefused(t *testing.T) {
	for _, key := range []fastcodec.APIKey{fastcodec.ConsumerGroupHeartbeat, fastcodec.ShareGroupHeartbeat} {
		for i, o := range hidingSecrets() {
			c := newTrial(t, newProxy(t, o))
			c.s.proxy.topics.Learn([]byte(othersTopic), othersID)
			c.answersJSON(`{"assignment":{"topicPartitions":[{"topicId":"` + othersID.String() + `","partitions":[0]}]}}`)
			if got := c.askJSON(key, 1, `{"groupId":"g"}`).names(); len(got) != 1 || got[0].ID != othersID || got[0].Text != nil {
				t.Errorf("%v: assigned %v", key, got)
			}
			if i == 0 {
				c.askJSON(key, 1, `{"groupId":"g","subscribedTopicNames":["a","secret"]}`).wantResults("=29")
			}
		}
	}
}

func TestStreamsMemberAsksAgainForEndpointsWithAHiddenTopic(t *testing.T) {
	for _, o := range hidingSecrets() {
		for topic, want := range map[string][2]int{"open": {2, 5}, "secret": {1, 4}} {
			c := newTrial(t, newProxy(t, o))
			c.answersJSON(`{"endpointInformationEpoch":5,"partitionsByUserEndpoint":[{"activePartitions":[{"topic":"a"},{"topic":"` + topic + `"}]}]}`)
			got := c.askJSON(fastcodec.StreamsGroupHeartbeat, 0, `{"groupId":"g"}`)
			var resp streamsgroupheartbeat.Response
			if got.check(resp.Parse(got.body, 0)); [2]int{len(got.names()), int(resp.EndpointInformationEpoch())} != want {
				t.Errorf("%s: %v at epoch %d", topic, got.names(), resp.EndpointInformationEpoch())
			}
		}
	}
}

func TestHiddenIDFailsOnlyItsOwnAcknowledgements(t *testing.T) {
	var req shareacknowledge.RequestData
	for _, id := range []fastcodec.UUID{ownID, othersID, missingID} {
		req.AddPartition(id, 0)
	}
	c := newTrial(t, newProxy(t, Options{Edits: tenantEdits, Handler: denying()}))
	c.ask(fastcodec.ShareAcknowledge, 1, &req).wantResults("#a1=7 #b1=100 #c1=100")
	if got := c.seen[0].names(); got[len(got)-1].ID != ownID {
		t.Errorf("the broker sees %v", got)
	}
}

func TestMembersOnOneConnectionHaveTheirOwnShareSessions(t *testing.T) {
	c := newTrial(t, newProxy(t, Options{Handler: denying()}))
	fetch := func(member string, epoch int32, ids ...fastcodec.UUID) parcel {
		req := sharefetch.RequestData{MemberID: []byte(member), ShareSessionEpoch: epoch}
		for _, id := range ids {
			req.AddPartition(id, 0)
		}
		return c.ask(fastcodec.ShareFetch, 1, &req)
	}
	fetch("a", 0, othersID).wantResults("#b1=29")
	fetch("b", 0, ownID).wantResults("#a1=7")
	fetch("a", 1).wantResults("#b1=29")
	fetch("b", 1).wantResults("")
	c.ask(fastcodec.ShareFetch, 1, &sharefetch.RequestData{MemberID: []byte("b"), ShareSessionEpoch: 2, Topics: []sharefetch.RequestTopicData{{TopicID: othersID}}})
	c.wantUnseen(othersID)
	fetch("a", -1).wantResults("")
	fetch("b", -1).wantResults("")
	if c.s.shares.size != 0 || len(c.s.shares.byMember) != 0 {
		t.Errorf("left after closing: %+v", c.s.shares)
	}
	var many sharefetch.RequestData
	for i := range int32(partial.MaxNames) {
		many.AddPartition(ownID, i)
	}
	if c.try(fastcodec.ShareFetch, 1, &many); !strings.Contains(fmt.Sprint(c.err), "partitions in share sessions") {
		t.Errorf("too many partitions: %v", c.err)
	}
}

func TestRecordsWithheldFromAShareGroupAreLogged(t *testing.T) {
	onBad := func(f func(*records.Edit)) rewrite.RecordsFunc {
		return inAllTopics(func(r records.Record, e *records.Edit) {
			if string(r.Value()) == "bad" {
				f(e)
			}
		})
	}
	refuses := onBad(func(e *records.Edit) { e.Refuse(fastcodec.CodeResourceNotFound) })
	var inHandler Handler
	inHandler.HandleResponse(fastcodec.ShareFetch, func(r *Response) { r.EditRecords(refuses) })
	for name, x := range map[string]struct {
		options Options
		lines   int
	}{
		"Edits":   {Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: refuses}}}, 1},
		"Handler": {Options{Handler: &inHandler}, 1},
		"Drop":    {Options{Edits: rewrite.Edits{Records: rewrite.Records{Response: onBad((*records.Edit).Drop)}}}, 0},
	} {
		c, log := loggedTrial(t, x.options)
		var resp sharefetch.ResponseData
		for id, topic := range c.topics {
			c.s.proxy.topics.Learn([]byte(topic), id)
			p, bad := resp.AddPartition(id, 3), batchOf(t, "bad")
			bad[7] = 5 // its base offset
			p.Records, p.AcquiredRecords = join(batchOf(t, "good"), bad), []sharefetch.ResponseAcquiredRecordData{{}, {FirstOffset: 5, LastOffset: 5}}
		}
		c.broker = func(parcel) []byte { return encoded(t, &resp, 1) }
		c.ask(fastcodec.ShareFetch, 1, &sharefetch.RequestData{})
		for _, topic := range c.topics {
			if log.count("topic "+topic+", partition 3: 1 records from offset 5") != x.lines {
				t.Errorf("%s: log %q", name, log.b.String())
			}
		}
	}
}

// Java's share consumer drops the acknowledgements for records that an error follows.
func TestPartitionWithARefusedRecordComesFirstInAShareFetch(t *testing.T) {
	refuses := inAllTopics(func(r records.Record, e *records.Edit) {
		if string(r.Value()) == "bad" {
			e.Refuse(fastcodec.CodeResourceNotFound)
		}
	})
	var inHandler Handler
	inHandler.HandleResponse(fastcodec.ShareFetch, func(r *Response) { r.EditRecords(refuses) })
	for name, options := range map[string]Options{"Edits": {Edits: rewrite.Edits{Records: rewrite.Records{Response: refuses}}}, "Handler": {Handler: &inHandler}} {
		for _, good := range []string{"good", strings.Repeat("large", 200_000)} {
			c, _ := loggedTrial(t, options)
			c.s.proxy.topics.Learn([]byte(ownTopic), ownID)
			c.s.proxy.topics.Learn([]byte(othersTopic), othersID)
			var resp sharefetch.ResponseData
			for i, value := range []string{good, good, good, "bad", good} {
				id := othersID
				if i < 2 {
					id = ownID
				}
				p := resp.AddPartition(id, int32(i))
				p.Records, p.AcquiredRecords = batchOf(t, value), []sharefetch.ResponseAcquiredRecordData{{}}
			}
			c.broker = func(parcel) []byte { return encoded(t, &resp, 1) }
			var view sharefetch.Response
			if err := view.Parse(c.ask(fastcodec.ShareFetch, 1, &sharefetch.RequestData{}).body, 1); err != nil {
				t.Fatal(err)
			}
			var got []string
			for p := range view.Partitions() {
				whole := bytes.Equal(p.Records(), batchOf(t, good)) && acquired(p) == 1
				got = append(got, fmt.Sprint(p.Partition(), p.TopicID() == ownID, p.ErrorCode() != 0, whole))
			}
			want := []string{"3 false true false", "2 false false true", "4 false false true", "0 true false true", "1 true false true"}
			if !slices.Equal(got, want) || view.Topics().Len() != 2 {
				t.Errorf("%s, values of %d bytes: got %q in %d topics, want %q", name, len(good), got, view.Topics().Len(), want)
			}
		}
	}
}

func TestUncheckedDeadLetterTopicIsLogged(t *testing.T) {
	for prefix, lines := range map[string]int{"denied": 1, "": 0} {
		c, log := loggedTrial(t, Options{Edits: tenantEdits})
		c.withDeadLetterPrefix(prefix).ask(fastcodec.IncrementalAlterConfigs, 1, settingDeadLetters("failed", "lost")[1])
		if log.count("a.failed") != lines || log.count("a.lost") != lines || log.count("DESCRIBE_CONFIGS") != 2*lines {
			t.Errorf("%q: log %q", prefix, log.b.String())
		}
	}
}

// producesAndLeaves returns the connection of a client that sends a batch with acks 0, then more, and leaves.
func producesAndLeaves(t *testing.T, more ...byte) net.Conn {
	var req produce.RequestData
	req.AddPartition([]byte(ownTopic), ownID, 4).Records = batchOf(t, "plain")
	sent := join(parcel{t, fastcodec.Produce, 12, false, encoded(t, &req, 12)}.frame(1), more)
	client, front := net.Pipe()
	go func() {
		client.Write(sent)
		client.Close()
	}()
	return front
}

func TestEnlargedBatchWithoutAcksIsLoggedAfterTheClientHasLeft(t *testing.T) {
	for _, x := range []struct {
		grownTo, limit int
		line           string
	}{
		{2000, 1000, "may have refused"},
		{2000, 9000, ""},
		{1_100_000, 1_048_588, "may have refused"},
		{1_100_000, 8 << 20, "default limit"},
	} {
		c, log := loggedTrial(t, Options{Edits: rewrite.Edits{Records: setValue(ownTopic, strings.Repeat("v", x.grownTo))}})
		broker := brokertest.Listen(t, func(c net.Conn) {
			defer c.Close()
			all, _ := io.ReadAll(c) // the client has left
			if len(takeFrame(&all)) <= x.limit && len(all) > 0 {
				c.Write(parcel{t, fastcodec.Metadata, 4, true, encoded(t, new(metadata.NewResponseData()), 4)}.frame(0))
			}
		})
		front := producesAndLeaves(t)
		c.s.proxy.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) { return net.Dial("tcp", broker) })
		named := log.count("topic a.own, partition 4") > 0 && log.count("max.message.bytes") > 0
		if named != (x.line != "") || named && log.count(x.line) != 1 || (log.count("may have") > 0) != (x.grownTo > x.limit) {
			t.Errorf("%+v: log %q", x, log.b.String())
		}
	}
}

func TestAcceptedBatchWithoutAcksIsNotLoggedOverTLS12(t *testing.T) {
	c, log := loggedTrial(t, Options{Edits: rewrite.Edits{Records: setValue(ownTopic, "enlarged")}})
	cert, roots := certificate(t, "broker")
	broker := brokertest.Listen(t, func(c net.Conn) {
		c = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: tls.VersionTLS12})
		defer c.Close()
		c.Read(make([]byte, 1))
		c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		if _, err := io.ReadAll(c); err != nil { // after close_notify, Kafka sends nothing
			c.Write(parcel{t, fastcodec.Metadata, 2, true, encoded(t, new(metadata.NewResponseData()), 2)}.frame(0))
		}
	})
	front := producesAndLeaves(t)
	err := c.s.proxy.ServeConn(t.Context(), front, func(context.Context) (net.Conn, error) {
		return tls.Dial("tcp", broker, &tls.Config{RootCAs: roots, ServerName: "broker"})
	})
	if err != nil || log.count("acks 0") > 0 {
		t.Errorf("%v, log %q", err, log.b.String())
	}
}

func TestLastRequestToASilentBrokerKeepsNoTLSConnectionOpen(t *testing.T) {
	limits := map[uint16]time.Duration{tls.VersionTLS13: owedMost / 2}
	if testenv.Long() {
		limits[tls.VersionTLS12] = 2 * owedMost
	}
	for version, limit := range limits {
		c, _ := loggedTrial(t, Options{Edits: rewrite.Edits{Records: setValue(ownTopic, "enlarged")}})
		cert, roots := certificate(t, "broker")
		broker := brokertest.Listen(t, func(c net.Conn) {
			c = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: version})
			defer c.Close()
			io.ReadAll(c)
		})
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		c.s.proxy.ServeConn(ctx, producesAndLeaves(t, request(fastcodec.Metadata, 0, 2, "me", askAll...)...), func(context.Context) (net.Conn, error) {
			return tls.Dial("tcp", broker, &tls.Config{RootCAs: roots, ServerName: "broker"})
		})
		if ctx.Err() != nil {
			t.Errorf("%s: still open after %v", tls.VersionName(version), limit)
		}
	}
}
