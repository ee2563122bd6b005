package identify

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

// Payloads with the correlation id 8.
const (
	heartbeatV1 = "\x00\x0c\x00\x01\x00\x00\x00\x08\x00\x03app\x00\x01g\x00\x00\x00\x01\x00\x01m"
	heartbeatV2 = "\x00\x0c\x00\x02\x00\x00\x00\x08\x00\x03app\x00\x01g\x00\x00\x00\x01\x00\x01m"
	metadataV0  = "\x00\x03\x00\x00\x00\x00\x00\x08\x00\x03app\x00\x00\x00\x00"
	versionsV3  = "\x00\x12\x00\x03\x00\x00\x00\x08\x00\x03app\x00\x02a\x021\x00"

	heartbeatAnswer = "\x00\x00\x00\x08\x00\x00\x00\x00\x00\x1b"
	metadataAnswer  = "\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x00"
	refusal         = "\x00\x00\x00\x08\x00\x23\x00\x00\x00\x00" // of ApiVersions, at v0; also fits Heartbeat v1
	damagedAnswer   = "\x00\x00\x00\x08\xff"
)

// paired reads payloads, and returns the requests that the responses are paired with.
func paired(r *Reader, payloads ...string) string {
	var all []string
	for _, p := range payloads {
		switch x := r.Read([]byte(p), len(p))[0]; {
		case x.Answer:
			all = append(all, x.String())
		case x.Response:
			all = append(all, "guess")
		}
	}
	return strings.Join(all, ", ")
}

func TestRequestsThatShareAnID(t *testing.T) {
	for _, c := range []struct {
		name     string
		payloads []string
		want     string
	}{
		{"the earlier fits", []string{heartbeatV1, metadataV0, heartbeatAnswer, metadataAnswer}, "Heartbeat v1, Metadata v0"},
		{"both fit", []string{heartbeatV1, heartbeatV2, heartbeatAnswer, heartbeatAnswer}, "Heartbeat v2, Heartbeat v1"},
		{"two earlier ones fit", []string{heartbeatV1, heartbeatV2, metadataV0, heartbeatAnswer, heartbeatAnswer}, "Heartbeat v2, Heartbeat v1"},
		{"each is answered once", []string{heartbeatV1, metadataV0, heartbeatAnswer, metadataAnswer, heartbeatAnswer}, "Heartbeat v1, Metadata v0, guess"},
		{"none fits", []string{heartbeatV1, metadataV0, damagedAnswer, heartbeatAnswer}, "Metadata v0, Heartbeat v1"},
		{"only the latest takes a misfit", []string{heartbeatV1, heartbeatV2, heartbeatAnswer, metadataAnswer}, "Heartbeat v2, guess"},
		{"the earlier is refused", []string{versionsV3, metadataV0, refusal, metadataAnswer}, "ApiVersions v3, Metadata v0"},
		{"the latest is refused", []string{heartbeatV1, versionsV3, refusal, heartbeatAnswer}, "ApiVersions v3, Heartbeat v1"},
	} {
		if got := paired(&Reader{Known: unknown}, c.payloads...); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestCutResponseBelongsToTheLatestRequest(t *testing.T) {
	r := Reader{Known: unknown}
	paired(&r, heartbeatV1, metadataV0)
	if x := r.Read([]byte(heartbeatAnswer), 100)[0]; !x.Answer || x.String() != "Metadata v0" {
		t.Errorf("read as %+v", x)
	}
}

func TestConnectionsToAHundredBrokersShareAnID(t *testing.T) {
	r := Reader{Known: unknown}
	paired(&r, heartbeatV1)
	paired(&r, slices.Repeat([]string{metadataV0}, 100)...)
	if got := paired(&r, heartbeatAnswer); got != "Heartbeat v1" {
		t.Errorf("paired with %s", got)
	}
}

// withID returns a payload with another correlation id, which is at an offset.
func withID(payload string, offset int, id uint32) string {
	b := []byte(payload)
	binary.BigEndian.PutUint32(b[offset:], id)
	return string(b)
}

func TestOpenRequestsAreBounded(t *testing.T) {
	const first = 0x7f000000 // as the start of a response, such an id looks like no request
	for name, answered := range map[string]bool{"none is answered": false, "only the latest are answered": true} {
		r := Reader{Known: unknown}
		paired(&r, metadataV0)
		for id := uint32(first); id < first+maxAsked+100; id++ {
			request := withID(metadataV0, 4, id)
			paired(&r, request, request)
			if answered {
				paired(&r, withID(metadataAnswer, 0, id))
			}
		}
		paired(&r, slices.Repeat([]string{metadataV0}, 1000)...)
		if len(r.asked) > maxAsked || len(r.earlier) > maxAsked || len(r.earlier[8]) >= maxSameID {
			t.Errorf("%s: %d latest requests, earlier ones with %d ids, %d with one id", name, len(r.asked), len(r.earlier), len(r.earlier[8]))
		}
		if got := paired(&r, heartbeatV1, metadataV0, metadataV0, heartbeatAnswer); got != "Heartbeat v1" {
			t.Errorf("%s: at the limits, a recent request that shares an id is paired with %s", name, got)
		}
	}
}

func TestAnsweredRequestsAreForgotten(t *testing.T) {
	r := Reader{Known: unknown}
	paired(&r, heartbeatV1, metadataV0, heartbeatAnswer, metadataAnswer)
	if len(r.asked)+len(r.earlier) > 0 {
		t.Errorf("%v and %v remain", r.asked, r.earlier)
	}
}

func TestOnlyMisfitsCountAsWork(t *testing.T) {
	r := Reader{Known: unknown}
	paired(&r, heartbeatV1, heartbeatV2, heartbeatAnswer, heartbeatAnswer)
	if r.checked != 0 {
		t.Errorf("%d bytes counted for responses that fit", r.checked)
	}
	paired(&r, heartbeatV1, heartbeatV2, metadataAnswer)
	if r.checked == 0 {
		t.Error("no bytes counted for a misfit")
	}
}
