package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/addpartitionstotxn"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/fastcodec/internal/naming"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// echoed has a request with the given name for each API whose old responses don't repeat it.
var echoed = map[fastcodec.APIKey]func(name []byte) fastcodec.Appender{
	fastcodec.FindCoordinator: func(name []byte) fastcodec.Appender {
		return &findcoordinator.RequestData{CoordinatorKeys: [][]byte{name}}
	},
	fastcodec.OffsetFetch: func(name []byte) fastcodec.Appender {
		group := offsetfetch.NewRequestGroupData()
		group.GroupID = name
		group.Topics = []offsetfetch.RequestTopicData{{Topic: []byte(ownTopic), TopicID: ownID, Partitions: []int32{0}}}
		return &offsetfetch.RequestData{Groups: []offsetfetch.RequestGroupData{group}}
	},
	fastcodec.AddPartitionsToTxn: func(name []byte) fastcodec.Appender {
		topics := []addpartitionstotxn.RequestTopicData{{Topic: []byte(ownTopic), Partitions: []int32{0}}}
		return &addpartitionstotxn.RequestData{Transactions: []addpartitionstotxn.RequestTransactionData{{TransactionalID: name, Topics: topics}}}
	},
}

// echoOf returns the name of the first element in a response.
func echoOf(r *Response) (name []byte, ok bool) {
	if m, ok := r.View[findcoordinator.Response](); ok {
		return m.Coordinators().At(0).Key()
	}
	if m, ok := r.View[offsetfetch.Response](); ok {
		return m.Groups().At(0).GroupID()
	}
	if m, ok := r.View[addpartitionstotxn.Response](); ok {
		return m.ResultsByTransaction().At(0).TransactionalID()
	}
	return nil, false
}

// notingEchoes returns a Handler that has no request function, and appends the name in each response to got.
func notingEchoes(got *[]string) *Handler {
	h := new(Handler)
	h.HandleResponse(AnyAPI, func(r *Response) {
		name, ok := echoOf(r)
		*got = append(*got, fmt.Sprintf("%s %t", name, ok && name != nil))
	})
	return h
}

func TestResponseHasTheNameOfItsRequestAtEveryVersion(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		if lowest, _, _ := key.Versions(); naming.NeedsEcho(key, lowest) != (echoed[key] != nil) {
			t.Errorf("%v: the test and the schema disagree on whether it needs an echo", key)
		}
	}
	for key, request := range echoed {
		var got []string
		c := newTrial(t, newProxy(t, Options{Handler: notingEchoes(&got)}))
		for version := int16(0); key.HasVersion(version); version++ {
			for _, name := range []string{"", "guest", strings.Repeat("n", 20_000), "g"} {
				got = nil
				c.ask(key, version, request([]byte(name)))
				if want := []string{name + " true"}; !slices.Equal(got, want) {
					t.Errorf("%v v%d: got %.20q, want %.20q", key, version, got, want)
				}
			}
		}
	}
}

// The newest version shows what is right: each Handler sees the name that it has forwarded.
func TestEachHandlerGetsTheNameThatItHasForwarded(t *testing.T) {
	const prefix = "tenant."
	for version := int16(0); fastcodec.FindCoordinator.HasVersion(version); version++ {
		var outer, edited, inner []string
		prefixes := handle(fastcodec.FindCoordinator, func(r *Request) {
			r.Edit[findcoordinator.Request](func(d *findcoordinator.RequestData) {
				d.CoordinatorKeys[0] = append([]byte(prefix), d.CoordinatorKeys[0]...)
			})
		})
		prefixes.HandleResponse(fastcodec.FindCoordinator, func(r *Response) {
			r.Edit[findcoordinator.Response](func(d *findcoordinator.ResponseData) {
				d.Coordinators[0].Key = d.Coordinators[0].Key[len(prefix):]
			})
			if m, ok := r.View[findcoordinator.Response](); ok {
				key, _ := m.Coordinators().At(0).Key()
				edited = append(edited, string(key))
			}
			if r.Value == nil { // the second call begins anew
				r.Value = true
				r.Hold()
			}
		})
		o := Options{Handler: Chain(notingEchoes(&outer), prefixes, notingEchoes(&inner))}
		o.Edits.Groups = rewrite.Prefix("shop.")
		c := newTrial(t, newProxy(t, o))
		c.ask(fastcodec.FindCoordinator, version, echoed[fastcodec.FindCoordinator]([]byte("g")))
		c.resumeAndAnswer()
		if got, want := fmt.Sprint(outer, edited, inner, c.err), "[g true] [g g] [tenant.g true] <nil>"; got != want {
			t.Errorf("v%d: got %s, want %s", version, got, want)
		}
	}
}

func TestRefusalOfALaterHandlerHasTheName(t *testing.T) {
	refuses := handle(AnyAPI, func(r *Request) { r.Refuse(fastcodec.CodeGroupAuthorizationFailed, "") })
	for key, request := range echoed {
		var got []string
		c := newTrial(t, newProxy(t, Options{Handler: Chain(notingEchoes(&got), refuses)}))
		c.ask(key, 3, request([]byte("g")))
		if !slices.Equal(got, []string{"g true"}) {
			t.Errorf("%v: got %q", key, got)
		}
	}
}

func TestQueuedRequestsKeepTheirOwnNamesAndSoDoCopies(t *testing.T) {
	var copies []*findcoordinator.ResponseData
	h := new(Handler)
	h.HandleResponse(fastcodec.FindCoordinator, func(r *Response) {
		if m, ok := r.View[findcoordinator.Response](); ok {
			copies = append(copies, new(findcoordinator.ResponseData))
			m.CopyTo(copies[len(copies)-1])
		}
	})
	c := newTrial(t, newProxy(t, Options{Handler: h}))
	var want, got []string
	for range 3 { // later rounds reuse the memory
		for range 4 {
			name := strings.Repeat("g", len(want))
			want = append(want, name)
			body := encoded(t, echoed[fastcodec.FindCoordinator]([]byte(name)), 2)
			c.fromClient(parcel{t, fastcodec.FindCoordinator, 2, false, body}.frame(int32(len(want))))
		}
		for len(c.toBroker) > 0 {
			c.answerNext()
		}
	}
	for _, d := range copies {
		if key := d.Coordinators[0].Key; key != nil {
			got = append(got, string(key))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEditByGroupCoversEveryVersion(t *testing.T) {
	h := new(Handler)
	h.HandleResponse(fastcodec.OffsetFetch, func(r *Response) {
		r.Edit[offsetfetch.Response](func(d *offsetfetch.ResponseData) {
			for i := range d.Groups {
				if string(d.Groups[i].GroupID) == "guest" {
					d.Groups[i].Topics = nil
				}
			}
		})
	})
	c := newTrial(t, newProxy(t, Options{Handler: h}))
	isTopic := func(n layout.Name) bool { return n.Entity == layout.EntityTopic || n.Entity == layout.EntityTopicID }
	for version := int16(0); fastcodec.OffsetFetch.HasVersion(version); version++ {
		for group, want := range map[string]bool{"guest": false, "staff": true} {
			names := c.ask(fastcodec.OffsetFetch, version, echoed[fastcodec.OffsetFetch]([]byte(group))).names()
			if got := slices.ContainsFunc(names, isTopic); got != want {
				t.Errorf("v%d: %s sees a topic: %t, want %t", version, group, got, want)
			}
		}
	}
}

func TestEchoAllocatesNothing(t *testing.T) {
	named := 0
	h := new(Handler)
	h.HandleResponse(fastcodec.FindCoordinator, func(r *Response) {
		r.Edit[findcoordinator.Response](func(d *findcoordinator.ResponseData) { named += len(d.Coordinators[0].Key) })
	})
	c := newTrial(t, newProxy(t, Options{Handler: h}))
	sent := parcel{t, fastcodec.FindCoordinator, 2, false, encoded(t, echoed[fastcodec.FindCoordinator]([]byte("g")), 2)}
	asked, answered := sent.frame(1), sent.served().frame(1)
	n := testenv.Allocations(100, func() {
		up, down := c.s.fromClient(asked), c.s.fromBroker(answered)
		if up.taken != len(asked) || down.taken != len(answered) || up.err != nil || down.err != nil {
			t.Fatalf("the steps are %+v and %+v", up, down)
		}
	})
	if n > 0 && testenv.Plain || named < 100 {
		t.Errorf("%d allocations, and %d responses with the name", n, named)
	}
}

func TestNameInATypeThatEmbedsTheStructReachesLaterViews(t *testing.T) {
	var got string
	h := new(Handler)
	h.HandleResponse(AnyAPI, func(r *Response) {
		var own struct{ findcoordinator.ResponseData }
		own.Coordinators = []findcoordinator.ResponseCoordinatorData{{Key: []byte("edited")}}
		r.Replace(&own)
		name, _ := echoOf(r)
		got = string(name)
	})
	newTrial(t, newProxy(t, Options{Handler: h})).ask(fastcodec.FindCoordinator, 2, echoed[fastcodec.FindCoordinator]([]byte("g")))
	if got != "edited" {
		t.Errorf("got %q", got)
	}
}
