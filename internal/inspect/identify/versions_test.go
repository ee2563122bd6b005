package identify

import (
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// bodyAs returns the JSON of a response's body at a version.
func bodyAs(t *testing.T, frame []byte, key fastcodec.APIKey, version int16) string {
	t.Helper()
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], key, version)
	if err != nil {
		t.Fatal(err)
	}
	m, err := layout.For(key, true, version)
	if err != nil {
		t.Fatal(err)
	}
	text, _, err := m.AppendJSON(nil, body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestGuessesIncludeTheTrueVersion: for responses of every API, the guess that includes the
// version at which Kafka wrote them shows the same values as that version.
func TestGuessesIncludeTheTrueVersion(t *testing.T) {
	vectors, err := conform.Vectors("vectors")
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range vectors {
		if !v.Response() || v.BodyAt > front {
			continue
		}
		r := Reader{Known: Known{Response: true, Key: v.API, Version: fastcodec.NoVersion}}
		f, _ := r.Next(v.Frame)
		i := slices.IndexFunc(f.Guesses, func(x Reading) bool { return x.Oldest <= v.Version && v.Version <= x.Version })
		if i < 0 || bodyAs(t, v.Frame, v.API, f.Guesses[i].Version) != bodyAs(t, v.Frame, v.API, v.Version) {
			t.Errorf("%s: read as %v", &v, f.Guesses)
		}
	}
}

// TestLessLikelyAPIsKeepAllTheirRanges: as OffsetFetch, the 1 in these bytes is a throttle
// time from v3 on, and a count of topics before.
func TestLessLikelyAPIsKeepAllTheirRanges(t *testing.T) {
	r := Reader{Known: unknown}
	f, _ := r.Next(conform.Unhex("0000000e0000000700000001000000000000"))
	var got []string
	for _, x := range f.Guesses[1:] {
		if x.Key == fastcodec.OffsetFetch {
			got = append(got, x.String())
		}
	}
	if want := []string{"OffsetFetch v3 to v5", "OffsetFetch v0 to v1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A frame that crosses maxChecked is also read at versions that don't fit it.
func TestOnlyVersionsThatFitAreListed(t *testing.T) {
	resp := metadata.NewResponseData()
	resp.Brokers = slices.Repeat([]metadata.ResponseBrokerData{{Host: []byte("b"), Port: 9092}}, front)
	frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Metadata, Version: 1}, &resp)
	if err != nil {
		t.Fatal(err)
	}
	r := Reader{Known: Known{Response: true, Key: fastcodec.Metadata, Version: fastcodec.NoVersion}, checked: maxChecked}
	f, _ := r.Next(frame)
	if len(f.Guesses) != 1 || f.Guesses[0].String() != "Metadata v1" {
		t.Errorf("read as %v, want only Metadata v1", f.Guesses)
	}
}

func TestCutResponseHasOneGuessPerAPI(t *testing.T) {
	r := Reader{Known: Known{Response: true, Key: fastcodec.Metadata, Version: fastcodec.NoVersion}}
	f, _ := r.Next(conform.Unhex("000000530000002900000000000000010000000100016200002384"))
	if len(f.Guesses) != 1 {
		t.Errorf("read as %v, want one guess", f.Guesses)
	}
}
