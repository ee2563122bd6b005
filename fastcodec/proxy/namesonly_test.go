package proxy

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// offerIn returns the APIs in the body of an ApiVersions response of version 0.
func offerIn(t *testing.T, body []byte) string {
	t.Helper()
	var resp apiversions.Response
	if err := resp.Parse(body, 0); err != nil {
		t.Fatal(err)
	}
	var apis []string
	for a := range resp.APIKeys().All() {
		apis = append(apis, fmt.Sprint(a.APIKey(), a.MinVersion(), a.MaxVersion()))
	}
	return strings.Join(apis, ", ")
}

func TestNamesOnlyWorksAsARange(t *testing.T) {
	var broker apiversions.ResponseData
	for _, k := range [][3]int16{{0, 0, 13}, {1, 4, 18}, {3, 0, 13}, {20, 1, 6}, {58, 0, 0}, {78, 1, 2}, {9999, 0, 1}} {
		broker.APIKeys = append(broker.APIKeys, apiversions.ResponseAPIKeyData{APIKey: fastcodec.APIKey(k[0]), MinVersion: k[1], MaxVersion: k[2]})
	}
	answer, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.APIVersions, CorrelationID: 5}, &broker)
	if err != nil {
		t.Fatal(err)
	}
	narrow := func(key fastcodec.APIKey) (int16, int16, bool) {
		if key == fastcodec.APIVersions {
			return key.Versions()
		}
		return 6, 99, key != fastcodec.Metadata
	}
	tenant := func(*Session) (rewrite.Edits, error) { return rewrite.Edits{Topics: tenantEdits.Topics}, nil }
	const all = "Produce 0 12, Fetch 4 12, Metadata 0 13, DeleteTopics 1 5"
	for name, c := range map[string]struct {
		options Options
		want    string
	}{
		"alone":     {Options{}, all},
		"addresses": {Options{Edits: hideAddresses}, all},
		"Observe":   {Options{Observe: func(Exchange) {}}, all},
		"EditsFor":  {Options{EditsFor: tenant}, all},
		"Range":     {Options{Edits: rewrite.Edits{Versions: rewrite.Versions{Range: narrow}}}, "Produce 6 12, Fetch 6 12"},
	} {
		c.options.Edits.Versions.NamesOnly = true
		p := newProxy(t, c.options)
		w := newWire(p, nil)
		w.fromClient(request(fastcodec.APIVersions, 0, 5, "me"))
		w.fromBroker(answer)
		if w.err != nil {
			t.Fatal(name, w.err)
		}
		if got := offerIn(t, w.toClient[8:]); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		w = newWire(p, nil)
		w.fromClient(produceOf(t, 13, ownID, "value"))
		if !errors.Is(w.err, fastcodec.ErrVersion) || !strings.Contains(w.err.Error(), "12") || len(w.toBroker) > 0 {
			t.Errorf("%s: Produce v13: %v, and %d bytes to the broker", name, w.err, len(w.toBroker))
		}
		w = newWire(p, nil)
		w.fromClient(produceOf(t, 12, ownID, "value"))
		if w.err != nil || len(w.toBroker) == 0 {
			t.Errorf("%s: Produce v12: %v, and %d bytes to the broker", name, w.err, len(w.toBroker))
		}
	}
}

func TestNamesOnlyIsNoEditOfOneClient(t *testing.T) {
	w := newWire(newProxy(t, Options{EditsFor: func(*Session) (rewrite.Edits, error) {
		return rewrite.Edits{Versions: rewrite.Versions{NamesOnly: true}}, nil
	}}), nil)
	w.fromClient(produceOf(t, 12, ownID, "value"))
	if !errors.Is(w.err, errEditsFor) {
		t.Errorf("got %v, want %v", w.err, errEditsFor)
	}
}

func TestNamesOnlyWithoutBrokers(t *testing.T) {
	var h Handler
	for _, key := range []fastcodec.APIKey{fastcodec.Produce, fastcodec.ShareFetch} {
		h.HandleRequest(key, func(*Request) {})
	}
	c, _ := startStandalone(t, Options{Handler: &h, Edits: rewrite.Edits{Versions: rewrite.Versions{NamesOnly: true}}})
	got := offerIn(t, sendData(t, c, 0, new(apiversions.RequestData)))
	if want := "Produce 0 12, ApiVersions 0 5"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
