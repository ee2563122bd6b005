package relay_test

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetcommit"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/lend"
	"github.com/kafkawire/kafkawire/fastcodec/relay"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A replaceable is a Request or a Response.
type replaceable interface {
	Body() []byte
	Version() int16
	Replace(fastcodec.Appender) error
}

// afterOwnParse returns a function that calls a view's own Parse, change, and Replace. It ignores the error of Replace.
func afterOwnParse[M, D any, P lend.ViewOf[M, D], Q lend.Data[D]](change func(*D)) func(replaceable) error {
	view, data := P(new(M)), new(D)
	return func(r replaceable) error {
		if err := view.Parse(r.Body(), r.Version()); err != nil {
			return err
		}
		view.BorrowTo(data)
		change(data)
		r.Replace(Q(data))
		return nil
	}
}

// replacingRequests returns a Link that knows the topics t1 to t3.
func replacingRequests(f func(replaceable) error) *relay.Link[int] {
	return &relay.Link[int]{Names: namesOf(1, 2, 3), OnRequest: func(r *relay.Request[int]) error { return f(r) }}
}

func TestNewTopicBesideAnOldIDFailsAfterAViewsOwnParse(t *testing.T) {
	const want = `the Topic "other" with the TopicID of "t2"`
	other := []byte("other")
	fetching, committing, stored := fetch.NewRequestData(), offsetcommit.NewRequestData(), produce.NewResponseData()
	for _, id := range []fastcodec.UUID{topicID(1), topicID(2)} {
		fetching.AddPartition(nil, id, 0)
		committing.AddPartition(nil, id, 0)
		stored.AddPartition(nil, id, 0)
	}
	for frame, f := range map[string]func(replaceable) error{
		produceByID(1, 1, 1, 2):           afterOwnParse[produce.Request](func(d *produce.RequestData) { d.Topics[1].Topic = other }),
		encodeRequest(1, 13, &fetching):   afterOwnParse[fetch.Request](func(d *fetch.RequestData) { d.Topics[1].Topic = other }),
		encodeRequest(1, 10, &committing): afterOwnParse[offsetcommit.Request](func(d *offsetcommit.RequestData) { d.Topics[1].Topic = other }),
	} {
		fail(t, replacingRequests(f).FromClient, frame, want)
	}

	f := afterOwnParse[produce.Response](func(d *produce.ResponseData) { d.Topics[1].Topic = other })
	l := relay.Link[int]{Names: namesOf(1, 2), OnResponse: func(r *relay.Response[int]) error { return f(r) }}
	must(l.FromClient([]byte(produceByID(1, 1, 1, 2))))
	fail(t, l.FromBroker, encodeResponse(1, 13, &stored), want)
}

func TestOtherChangesOfATopicPassAfterAViewsOwnParse(t *testing.T) {
	for name, c := range map[string]struct {
		topic []byte
		id    fastcodec.UUID
		want  string
	}{
		"no name":              {nil, topicID(1), produceByID(1, 0, 1)},
		"its own name":         {[]byte("t1"), topicID(1), produceByID(1, 0, 1)},
		"new name and id":      {[]byte("t3"), topicID(3), produceByID(1, 0, 3)},
		"old name, new id":     {[]byte("t1"), topicID(3), produceByID(1, 0, 3)},
		"new name, unknown id": {[]byte("other"), topicID(9), produceByID(1, 0, 9)},
	} {
		t.Run(name, func(t *testing.T) {
			l := replacingRequests(afterOwnParse[produce.Request](func(d *produce.RequestData) {
				d.Topics[0].Topic, d.Topics[0].TopicID = c.topic, c.id
			}))
			frame := []byte(produceByID(1, 0, 1))
			pass(t, l.FromClient, string(frame), c.want)
			if n := testenv.Allocations(100, func() { must(l.FromClient(frame)) }); n > 0 && testenv.Plain {
				t.Errorf("%d allocations", n)
			}
		})
	}
}

// The name counts in this message, so the broker judges it.
func TestWrittenTopicStaysAfterAViewsOwnParse(t *testing.T) {
	deletion := func(name []byte) string {
		return encodeRequest(1, 6, &deletetopics.RequestData{Topics: []deletetopics.RequestTopicData{{Topic: name, TopicID: topicID(1)}}})
	}
	for _, name := range []string{"t1", "other"} {
		l := replacingRequests(afterOwnParse[deletetopics.Request](func(d *deletetopics.RequestData) { d.Topics[0].Topic = []byte(name) }))
		pass(t, l.FromClient, deletion(nil), deletion([]byte(name)))
	}
}
