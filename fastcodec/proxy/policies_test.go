// Policies in combination: with each other, with logins, and with sessions at the broker.

package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestRefusedWildcardReachesTheBrokerAtNoVersion(t *testing.T) {
	refused := false
	p := newProxy(t, Options{Handler: handle(AnyAPI, func(r *Request) {
		r.RefuseNames(func(n layout.Name) fastcodec.ErrorCode {
			if n.Match != layout.MatchAll {
				return 0
			}
			refused = true
			return fastcodec.CodeClusterAuthorizationFailed
		})
	})})
	for _, key := range []fastcodec.APIKey{fastcodec.ListGroups, fastcodec.ListTransactions} {
		for version := int16(0); key.HasVersion(version); version++ {
			c, body := newTrial(t, p), parcel{t: t, key: key, version: version}.layout().AppendSmallest(nil)
			refused = false
			if c.ask(key, version, (*fastcodec.Raw)(&body)); !refused || len(c.seen) > 0 {
				t.Errorf("%v v%d: refused: %v, %d requests at the broker", key, version, refused, len(c.seen))
			}
		}
	}
}

func TestDescribedMembersHaveNoRefusedTopic(t *testing.T) {
	group := func(topics ...string) *describegroups.ResponseData {
		subscribed := []byte{0, 0, 0, 0, 0, byte(len(topics))}
		assigned, none := bytes.Clone(subscribed), make([]byte, 4)
		for _, topic := range topics {
			subscribed = fastcodec.AppendString(subscribed, []byte(topic))
			assigned = join(fastcodec.AppendString(assigned, []byte(topic)), none)
		}
		g := describegroups.NewResponseGroupData()
		g.ProtocolType = []byte("consumer")
		g.Members = []describegroups.ResponseMemberData{{MemberMetadata: join(subscribed, none), MemberAssignment: join(assigned, none)}}
		return &describegroups.ResponseData{Groups: []describegroups.ResponseGroupData{g}}
	}
	c := newTrial(t, newProxy(t, Options{Handler: denying()}))
	c.broker = func(q parcel) []byte { return encoded(t, group("a", "secret", "b"), q.version) }
	for version := int16(0); fastcodec.DescribeGroups.HasVersion(version); version++ {
		equal(t, fmt.Sprint("v", version), c.ask(fastcodec.DescribeGroups, version, &describegroups.RequestData{}).body, encoded(t, group("a", "b"), version))
	}
	malformed := group("secret")
	malformed.Groups[0].Members[0].MemberMetadata[5] = 9 // the number of topics
	c.broker = func(parcel) []byte { return encoded(t, malformed, 5) }
	if got := c.try(fastcodec.DescribeGroups, 5, &describegroups.RequestData{}); bytes.Contains(got.body, []byte("secret")) {
		t.Errorf("the client gets %q", got.body)
	}
}

func TestAuthorizeOffersNoAPIThatAMockBrokerLacks(t *testing.T) {
	p, err := newStandalone(Options{Handler: Chain(denying(), handle(fastcodec.Metadata, func(*Request) {}))})
	if err != nil {
		t.Fatal(err)
	}
	if n := len(p.apiVersions().APIKeys); n != 2 {
		t.Errorf("%d APIs, want Metadata and ApiVersions", n)
	}
}

// acceptsAll returns a Handler that accepts every login.
func acceptsAll() *Handler {
	h := handle(fastcodec.SaslHandshake, func(r *Request) { r.Answer(&saslhandshake.ResponseData{}) })
	h.HandleRequest(fastcodec.SaslAuthenticate, func(r *Request) { r.Answer(&saslauthenticate.ResponseData{}) })
	return h
}

func loginOf(user string) []byte {
	return join(handshake(1, 2, "PLAIN"), authenticate(1, 3, "\x00"+user+"\x00password"))
}

func prefixOfUser(s *Session) (rewrite.Edits, error) {
	return rewrite.Edits{Topics: rewrite.Prefix(s.Principal().Name + ".")}, nil
}

func TestResponseBeforeASecondLoginHasTheFirstPrincipal(t *testing.T) {
	h := acceptsAll()
	h.HandleResponse(fastcodec.Heartbeat, func(r *Response) { r.Replace(new(fastcodec.Raw(r.Session().Principal().Name))) })
	e := openEnds(t, newProxy(t, Options{SASL: true, Handler: h}), overTCP)
	loggedIn := join(response(2, 0, 0, 0, 0, 0, 0), authenticated(1, 3, 0, ""))
	carry(t, e.client, e.broker, join(loginOf("a"), beatWith(""), loginOf("b"), beatWith("")), beatWith(""))
	carry(t, e.broker, e.client, beatenWith(""), join(loggedIn, beatenWith("a"), loggedIn))
	carry(t, e.client, e.broker, nil, beatWith(""))
	carry(t, e.broker, e.client, beatenWith(""), beatenWith("b"))
}

func TestPrincipalIsTheOneThatTheAnsweringHandlerAccepted(t *testing.T) {
	asGuest := handle(fastcodec.SaslAuthenticate, func(r *Request) {
		r.Replace(&saslauthenticate.RequestData{AuthBytes: []byte("\x00guest\x00password")})
	})
	w := newWire(newProxy(t, Options{SASL: true, Handler: Chain(asGuest, acceptsAll())}), nil)
	if w.fromClient(loginOf("admin")); w.s.Principal().Name != "guest" {
		t.Errorf("%+v, %v", w.s.Principal(), w.err)
	}
}

func TestSecondPrincipalCannotContinueTheFetchSessionOfTheFirst(t *testing.T) {
	c := newTrial(t, newProxy(t, Options{SASL: true, Handler: acceptsAll(), EditsFor: prefixOfUser}))
	c.broker = withRecord
	c.fromClient(loginOf("a"))
	c.ask(fastcodec.Fetch, 15, fetchIn(0, 0, ownID))
	c.fromClient(loginOf("a"))
	c.ask(fastcodec.Fetch, 15, fetchIn(9, 1)).wantResults("")
	c.fromClient(loginOf("b"))
	c.ask(fastcodec.Fetch, 15, fetchIn(9, 2)).wantResults("=70")
}

func TestShareSessionWithAHiddenTopicFromAnotherConnectionEnds(t *testing.T) {
	onlyA := Authorize(func(s *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode {
		if n.Entity == layout.EntityTopic && s.Principal().Name != "a" {
			return fastcodec.CodeTopicAuthorizationFailed
		}
		return 0
	})
	for _, o := range []Options{{Handler: onlyA}, {EditsFor: prefixOfUser}} {
		c := newTrial(t, newProxy(t, o))
		open, next := sharefetch.NewRequestData(), sharefetch.NewRequestData()
		open.AddPartition(ownID, 0)
		next.ShareSessionEpoch = 1
		c.s.auth.Principal.Name = "a"
		fetched := newTrial(t, newProxy(t, Options{Handler: denying()})).ask(fastcodec.ShareFetch, 1, &open)
		c.s.proxy.topics.Learn([]byte(ownTopic), ownID)
		c.broker = func(parcel) []byte { return fetched.body }
		c.ask(fastcodec.ShareFetch, 1, &next).wantResults("#a1=7")
		c.s.auth.Principal.Name = "b"
		c.ask(fastcodec.ShareFetch, 1, &next).wantResults("")
		c.ask(fastcodec.ShareFetch, 1, &next).wantResults("=122")
		fetched.body = encoded(t, &sharefetch.ResponseData{}, 1)
		c.ask(fastcodec.ShareFetch, 1, &open)
		c.wantUnseen(ownID)
	}
}

// refusing returns a Handler that refuses a topic in one of four ways. The last is only for Produce.
func refusing(way int, topic string, code fastcodec.ErrorCode) *Handler {
	byName := func(n layout.Name) fastcodec.ErrorCode {
		return map[string]fastcodec.ErrorCode{topic: code}[string(n.Text)]
	}
	return [...]*Handler{
		Authorize(func(_ *Session, _ fastcodec.APIKey, n layout.Name) fastcodec.ErrorCode { return byName(n) }),
		handle(AnyAPI, func(r *Request) {
			r.RefuseNames(byName)
			r.Replace(new(fastcodec.Raw(r.Body())))
		}),
		handle(AnyAPI, func(r *Request) {
			for partition := range int32(4) {
				r.RefusePartition(topic, partition, code)
			}
		}),
		handle(AnyAPI, func(r *Request) {
			r.EditRecords(func(t rewrite.Topic) func(records.Record, *records.Edit) {
				return func(_ records.Record, e *records.Edit) {
					if e.AddHeader(nil, nil); t.Name == topic {
						e.Refuse(code)
					}
				}
			})
		}),
	}[way]
}

func TestRefusalWithoutAcksForwardsTheRestAndEndsTheConnection(t *testing.T) {
	for way := range 4 {
		var resume func()
		c := newTrial(t, newProxy(t, Options{Handler: Chain(refusing(way, othersTopic, 44), pauses(func(_ *Session, f func()) { resume = f }))}))
		req := produceTo(t, othersID, ownID)
		req.Acks = 0
		c.ask(fastcodec.Produce, 13, req)
		resume()
		if c.pump(); !errors.Is(c.err, ErrRefused) || bytes.Count(c.toBroker, []byte("plain")) != 1 || len(c.toClient) > 0 {
			t.Errorf("way %d: %v, the broker gets %q", way, c.err, c.toBroker)
		}
	}
}

// Requests are pipelined, name a topic more than once, and are held between the refusals.
func TestRandomChainsGiveEachPartitionTheCodeOfItsFirstRefusal(t *testing.T) {
	idOf := func(topic int) fastcodec.UUID { return fastcodec.UUID{Hi: 1, Lo: uint64(topic)} }
	for seed := range uint64(testenv.Scale(6, 40)) {
		random := rand.New(rand.NewPCG(seed, 0))
		key := fastcodec.APIKey(seed % 2) // Produce or Fetch
		var resumes []func()
		o, codes := Options{Edits: tenantEdits}, []fastcodec.ErrorCode{7, 7, 7, 7}
		for i := range fastcodec.ErrorCode(3) {
			topic := random.IntN(len(codes))
			o.Handler = Chain(refusing(random.IntN(4-int(key)), fmt.Sprint("#", topic), 40+i), o.Handler)
			if codes[topic] = 40 + i; random.IntN(2) == 0 {
				o.Handler = Chain(pauses(func(_ *Session, resume func()) { resumes = append(resumes, resume) }), o.Handler)
			}
		}
		c := newTrial(t, newProxy(t, o))
		versions, want := []int16{8, 12, 13, 13, 13}, make([][]string, 5)
		for i, version := range versions {
			produced, fetched := produce.RequestData{Acks: 1}, fetch.NewRequestData()
			for partition := range 1 + random.Int32N(4) {
				topic := random.IntN(len(codes))
				name := fmt.Append(nil, "#", topic)
				c.topics[idOf(topic)] = "a." + string(name)
				produced.Topics = append(produced.Topics, produce.RequestTopicData{Topic: name, TopicID: idOf(topic),
					Partitions: []produce.RequestPartitionData{{Partition: partition, Records: batchOf(t, "plain")}}})
				fetched.AddPartition(name, idOf(topic), partition)
				want[i] = append(want[i], fmt.Sprintf("%s=%d", name, codes[topic]))
			}
			c.fromClient(parcel{t, key, version, false, encoded(t, []fastcodec.Appender{&produced, &fetched}[key], version)}.frame(int32(i + 1)))
		}
		for c.err == nil && len(resumes)+len(c.toBroker) > 0 {
			if random.IntN(2) == 0 && len(resumes) > 0 {
				resumes[0]()
				resumes = resumes[1:]
				c.pump()
			} else if len(c.toBroker) > 0 {
				c.answerNext()
			}
		}
		for i, version := range versions {
			h, body, err := fastcodec.ParseResponse(takeFrame(&c.toClient), key, version)
			if err != nil || h.CorrelationID() != int32(i+1) {
				t.Fatalf("seed %d, response %d: %v, %v", seed, i, err, c.err)
			}
			got := parcel{t, key, version, true, body}.results()
			slices.Sort(got)
			if slices.Sort(want[i]); !slices.Equal(got, want[i]) {
				t.Errorf("seed %d, response %d: got %v, want %v", seed, i, got, want[i])
			}
		}
	}
}
