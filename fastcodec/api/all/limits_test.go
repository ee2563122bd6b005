package all_test

import (
	"errors"
	"reflect"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

// TestIndexLimit: a body is accepted if its index has exactly as many words as the limit allows. If
// it needs more, the error names the field, also in a view that had a larger index before.
func TestIndexLimit(t *testing.T) {
	n := 0
	for _, m := range everyLayout(t) {
		v := m.Naive.Full()
		body := m.Naive.Write(&v, nil)
		view := m.New().View
		if err := view.Parse(body, m.Version); err != nil {
			t.Fatal(err)
		}
		words := int(reflect.ValueOf(view).Elem().FieldByName("c").FieldByName("Next").Int())
		if words <= 2 {
			continue // none handed out
		}
		n++
		for limit := words; limit > 2; limit = limit*3/4 - 1 {
			fresh := m.New().View
			fresh.SetIndexLimit(limit)
			view.SetIndexLimit(limit)
			got, want := view.Parse(body, m.Version), fresh.Parse(body, m.Version)
			if limit == words {
				if got != nil || want != nil {
					t.Errorf("%v: %d words, limit %d: %v; %v", m, words, limit, got, want)
				}
				continue
			}
			var a, b *fastcodec.Error
			if !errors.Is(got, fastcodec.ErrIndexLimit) || !errors.As(got, &a) || !errors.As(want, &b) || *a != *b || a.Path.Len() == 0 {
				t.Errorf("%v: %d words, limit %d: %v; want %v", m, words, limit, got, want)
			}
		}
		view.SetIndexLimit(0)
		if err := view.Parse(body, m.Version); err != nil {
			t.Errorf("%v: can't be used again: %v", m, err)
		}
	}
	if n == 0 {
		t.Error("no message hands out words")
	}
}

func TestIndexLimitErrorNamesFieldAndOffset(t *testing.T) {
	d := metadata.NewResponseData()
	d.Brokers = make([]metadata.ResponseBrokerData, 2)
	a, b := metadata.NewResponseTopicData(), metadata.NewResponseTopicData()
	a.Topic, b.Topic, b.Partitions = []byte("a"), []byte("b"), make([]metadata.ResponsePartitionData, 100)
	d.Topics = append(d.Topics, a, b)
	body, err := d.AppendTo(nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		limit  int
		path   string
		offset int
	}{
		{3, "Brokers", 0},
		{100, "Topics[1].Partitions", 42}, // 24 bytes of brokers, a count, a topic of 9 bytes, a code and a name
	} {
		var view metadata.Response
		view.SetIndexLimit(c.limit)
		err := view.Parse(body, 0)
		if e, ok := errors.AsType[*fastcodec.Error](err); !ok || e.Err != fastcodec.ErrIndexLimit || e.Path.String() != c.path || e.Offset != c.offset {
			t.Errorf("limit %d: %v, want %s at %d", c.limit, err, c.path, c.offset)
		}
	}
}
