package embedding

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func withSize(payload string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

func produceWithAcks(t *testing.T, version, acks int16, size int) []byte {
	d := produce.RequestData{Acks: acks}
	d.AddPartition([]byte("orders"), fastcodec.UUID{Lo: 7}, 3).Records = bytes.Repeat([]byte("r"), size)
	h := fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: version, CorrelationID: 5, ClientID: []byte("shop")}
	frame, err := fastcodec.AppendRequest(nil, &h, &d)
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func wantForwarded(t *testing.T, in, want []byte, end error) {
	t.Helper()
	var got bytes.Buffer
	if err := ForwardRequests(&got, bytes.NewReader(in)); !errors.Is(err, end) || !bytes.Equal(got.Bytes(), want) {
		t.Errorf("got %.60x, %v; want %.60x, %v", got.Bytes(), err, want, end)
	}
}

func TestForwardRequestsChangesOnlyAcks1(t *testing.T) {
	for version := int16(0); fastcodec.Produce.HasVersion(version); version++ {
		for acks, want := range map[int16]int16{-1: -1, 0: 0, 1: -1} {
			wantForwarded(t, produceWithAcks(t, version, acks, 9), produceWithAcks(t, version, want, 9), io.EOF)
		}
	}
}

func TestForwardRequestsLeavesOtherFramesAlone(t *testing.T) {
	unknownAPI := withSize("\x27\x0f\x00\x00\x00\x00\x00\x01\xff\xff")
	in := slices.Concat(withSize("\x00alice\x00secret"), withSize("n,,n=alice,r=nonce"), withSize(""), withSize("\x01"), unknownAPI)
	frames, err := sample.Recorded()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range frames {
		if !f.Response && f.Key != fastcodec.Produce {
			in = append(in, withSize(string(f.Payload))...)
		}
	}
	wantForwarded(t, in, in, io.EOF)
}

func TestForwardRequestsForwardsAllBeforeAnError(t *testing.T) {
	good := produceWithAcks(t, 7, 0, 9)
	newer := slices.Clone(good)
	newer[7] = 99
	wantForwarded(t, slices.Concat(good, newer, good), good, fastcodec.ErrVersion)
	wantForwarded(t, slices.Concat(good, withSize("\x00\x00"), good), good, fastcodec.ErrShort)
	wantForwarded(t, slices.Concat(good, good[:20]), good, io.ErrUnexpectedEOF)
}

func TestForwardRequestsSendsAtOnceAndAllocatesNothing(t *testing.T) {
	fromClient, client := io.Pipe()
	broker, toBroker := io.Pipe()
	ended := make(chan error)
	go func() { ended <- ForwardRequests(toBroker, fromClient) }()
	frames := [][]byte{produceWithAcks(t, 7, 1, 9), withSize("other"), produceWithAcks(t, 13, 0, 500_000)}
	got := make([]byte, 1<<20)
	n := testenv.Allocations(10, func() {
		for _, frame := range frames {
			client.Write(frame)
			io.ReadFull(broker, got[:len(frame)])
		}
	})
	if n > 0 && testenv.Plain {
		t.Errorf("%d allocations", n)
	}
	broker.Close()
	client.Write(frames[0])
	if err := <-ended; err != io.ErrClosedPipe {
		t.Errorf("got %v, want the error of the write", err)
	}
}

// sameMemory is both ends of a relay. It notes whether the last read went into the bytes that are written.
type sameMemory struct {
	io.Reader
	last *byte
	same bool
}

func (m *sameMemory) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	if n > 0 {
		m.last = &p[n-1]
	}
	return n, err
}

func (m *sameMemory) Write(p []byte) (int, error) {
	m.same = &p[len(p)-1] == m.last
	return len(p), nil
}

func TestForwardRequestsCopiesOnlyWhatItChanges(t *testing.T) {
	for name, c := range map[string]struct {
		frame []byte
		same  bool
	}{
		"acks -1":     {produceWithAcks(t, 9, -1, 100_000), true},
		"acks 0":      {produceWithAcks(t, 9, 0, 100_000), true},
		"acks 1":      {produceWithAcks(t, 9, 1, 100_000), false},
		"another API": {withSize(strings.Repeat("x", 100_000)), true},
	} {
		m := &sameMemory{Reader: bytes.NewReader(c.frame)}
		if err := ForwardRequests(m, m); err != io.EOF || m.same != c.same {
			t.Errorf("%s: error %v; written from where it was read: %v", name, err, m.same)
		}
	}
}

func fetchWithThrottle(version int16, ms int32) []byte {
	d := fetch.NewResponseData()
	d.ThrottleTimeMs = ms
	d.AddPartition([]byte("orders"), fastcodec.UUID{Lo: 7}, 3).Records = bytes.Repeat([]byte("r"), 50_000)
	return must(fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: version, CorrelationID: 5}, &d))
}

func frameOf(b []byte) fastcodec.Frame {
	return must(fastcodec.NewReader(bytes.NewReader(b), fastcodec.Limits{}).Next())
}

func TestThrottleFetchRaisesOnlyTheThrottleTime(t *testing.T) {
	for version := int16(0); fastcodec.Fetch.HasVersion(version); version++ { // version 0 lacks the field
		for ms, want := range map[int32]int32{-1: 250, 0: 250, 249: 250, 70_000: 70_000} {
			var got bytes.Buffer
			err := ThrottleFetch(&got, frameOf(fetchWithThrottle(version, ms)), version, 250)
			if err != nil || !bytes.Equal(got.Bytes(), fetchWithThrottle(version, want)) {
				t.Errorf("v%d, %d ms: got %.20x, %v; want %d ms", version, ms, got.Bytes(), err, want)
			}
		}
	}
}

func TestThrottleFetchForwardsNothingAfterAnError(t *testing.T) {
	good := fetchWithThrottle(12, 0)
	for _, c := range []struct {
		frame   []byte
		version int16
		want    error
	}{
		{good, 9999, fastcodec.ErrVersion},
		{withSize("\x00\x00"), 12, fastcodec.ErrShort},
		{withSize(string(good[fastcodec.SizePrefix:11])), 12, fastcodec.ErrShort},
		{withSize(string(good[fastcodec.SizePrefix:1000])), 12, fastcodec.ErrShort},
	} {
		var got bytes.Buffer
		if err := ThrottleFetch(&got, frameOf(c.frame), c.version, 250); !errors.Is(err, c.want) || got.Len() > 0 {
			t.Errorf("%d bytes at v%d: forwards %d bytes with error %v, want %v", len(c.frame), c.version, got.Len(), err, c.want)
		}
	}
}

func TestThrottleFetchAllocatesNothing(t *testing.T) {
	frame := frameOf(fetchWithThrottle(12, 0))
	if n := testenv.Allocations(10, func() { check(ThrottleFetch(io.Discard, frame, 12, 250)) }); n > 0 && testenv.Plain {
		t.Errorf("%d allocations", n)
	}
}
