package layout_test

import (
	"errors"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	. "github.com/kafkawire/kafkawire/fastcodec/layout"
)

// TestFor: H8 and H9, unknown keys and versions outside the range. Kafka has removed LeaderAndIsr,
// so its range is final.
func TestFor(t *testing.T) {
	_, highest, _ := fastcodec.Fetch.Versions()
	for _, c := range []struct {
		get  func() (*Message, error)
		want error
		text string
	}{
		{func() (*Message, error) { return For(fastcodec.LeaderAndIsr, false, 9999) }, fastcodec.ErrVersion, "LeaderAndIsr request v9999: unsupported version: want 0 to 7"},
		{func() (*Message, error) { return For(fastcodec.LeaderAndIsr, true, -1) }, fastcodec.ErrVersion, "LeaderAndIsr response v-1: unsupported version: want 0 to 7"},
		{func() (*Message, error) { return Named("LeaderAndIsrRequest", 9999) }, fastcodec.ErrVersion, "LeaderAndIsr request v9999: unsupported version: want 0 to 7"},
		{func() (*Message, error) { return Named("EndTxnMarker", 9999) }, fastcodec.ErrVersion, "EndTxnMarker v9999: unsupported version: want 0"},
		{func() (*Message, error) { return For(fastcodec.Fetch, false, highest+1) }, fastcodec.ErrVersion, ""},
		{func() (*Message, error) { return For(10000, false, 0) }, fastcodec.ErrUnknownAPI, "APIKey(10000) v0: unknown API key"},
		{func() (*Message, error) { return For(-1, true, 0) }, fastcodec.ErrUnknownAPI, ""},
		{func() (*Message, error) { return Named("Fetch", 0) }, fastcodec.ErrUnknownAPI, ""},
		{func() (*Message, error) { return Named("", 0) }, fastcodec.ErrUnknownAPI, ""},
	} {
		m, err := c.get()
		if m != nil || !errors.Is(err, c.want) || c.text != "" && err.Error() != c.text {
			t.Errorf("%v, %v, want %s", m, err, c.text)
		}
	}
}

// TestForAll: goroutines that ask for the same message at the same time get the same
// one, for every API and version.
func TestForAll(t *testing.T) {
	type id struct {
		key      fastcodec.APIKey
		response bool
		version  int16
	}
	var all []id
	for key := range fastcodec.APIKeys() {
		low, high, _ := key.Versions()
		for v := low; v <= high; v++ {
			all = append(all, id{key, false, v}, id{key, true, v})
		}
	}
	var group sync.WaitGroup
	found := make([][]*Message, 4)
	for g := range found {
		found[g] = make([]*Message, len(all))
		group.Go(func() {
			for i := range all {
				i = (i + g*200) % len(all)
				p := all[i]
				m, err := For(p.key, p.response, p.version)
				if err != nil {
					t.Error(err)
					return
				}
				if key, ok := m.Key(); !ok || key != p.key || m.Version() != p.version {
					t.Errorf("%v: %s v%d", p, m.Name(), m.Version())
				}
				found[g][i] = m
			}
		})
	}
	group.Wait()
	for i := range all {
		for g := range found {
			if found[g][i] != found[0][i] {
				t.Fatalf("%v: compiled twice", all[i])
			}
		}
	}
}
