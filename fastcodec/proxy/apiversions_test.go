package proxy

import (
	"bytes"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func TestReplyToALaterAPIVersionsNamesAVersionThatTheProxyReads(t *testing.T) {
	wide := func(fastcodec.APIKey) (lowest, highest int16, ok bool) { return 0, 9999, true }
	_, latest, _ := fastcodec.APIVersions.Versions()
	w := newWire(newProxy(t, Options{Edits: rewrite.Edits{Versions: rewrite.Versions{Range: wide}}}), nil)
	w.fromClient(request(fastcodec.APIVersions, latest+1, 5, "me", 0, 1, 1, 0))
	if want := fastcodec.AppendVersionReply(nil, 5, 0, latest); w.err != nil || !bytes.Equal(w.toClient, want) {
		t.Errorf("got % x, %v; want % x", w.toClient, w.err, want)
	}
}
