package basics

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

// pick usually returns a number below usual, and sometimes one of the edges.
func pick(r *rand.Rand, usual int, edges ...int) int {
	if r.IntN(40) == 0 {
		return edges[r.IntN(len(edges))]
	}
	return r.IntN(usual)
}

// randomCount and randomText reach the lengths at which a compact length needs another byte.
func randomCount(r *rand.Rand) int { return pick(r, 4, 126, 127, 128) }

func randomText(r *rand.Rand, longest int) string {
	return strings.Repeat(string(rune('a'+r.IntN(26))), pick(r, 70, 126, 127, 16_382, 16_383, fastcodec.MaxString, longest))
}

func randomReplicas(r *rand.Rand) []Replica {
	all := make([]Replica, randomCount(r))
	for i := range all {
		all[i] = Replica{ID: r.Int32(), End: r.Int64(), LastFetchMs: -r.Int64(), CaughtUpMs: r.Int64()}
		for j := range all[i].Directory {
			all[i].Directory[j] = byte(r.Uint32())
		}
		if i > 3 {
			continue
		}
		for range randomCount(r) {
			l := Listener{randomText(r, fastcodec.MaxString+1), randomText(r, fastcodec.MaxString+1), uint16(r.Uint32())}
			all[i].Listeners = append(all[i].Listeners, l)
		}
	}
	return all
}

// randomQuorumRequest has unknown, repeated and empty topics too.
func randomQuorumRequest(r *rand.Rand) *describequorum.RequestData {
	req := new(describequorum.RequestData)
	for range 1 + pick(r, 4, 126, 300) { // empty and repeated topics don't reach the response
		t := describequorum.RequestTopicData{Topic: topic}
		if r.IntN(2) == 0 {
			t.Topic = []byte(randomText(r, 0))
		}
		for range randomCount(r) {
			t.Partitions = append(t.Partitions, describequorum.RequestPartitionData{Partition: r.Int32N(3) - 1})
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

func TestDirectAnswerEqualsTheStructs(t *testing.T) {
	var direct DirectQuorumHandler
	var byStruct QuorumHandler
	failures := 0
	for seed := range uint64(1500) {
		r := rand.New(rand.NewPCG(seed, 1))
		q := &Quorum{r.Int32(), r.Int32(), r.Int64(), randomReplicas(r), randomReplicas(r)}
		version := int16(seed % 3)
		body := must(randomQuorumRequest(r).AppendTo(nil, version))

		// The buffer has earlier bytes, old bytes in its spare capacity, and often too little room.
		earlier := bytes.Repeat([]byte{0xee}, r.IntN(10))
		dst := bytes.Repeat([]byte{0xee}, len(earlier)+pick(r, 600, 0, 1<<20))[:len(earlier)]

		want, wantErr := must(byStruct.Answer(q, body, version)).AppendTo(earlier, version)
		got, err := must(direct.Answer(q, body, version)).AppendTo(dst, version)
		if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("seed %d: got %d bytes and error %v, want %d bytes and error %v", seed, len(got), err, len(want), wantErr)
		}
		if errors.Is(err, fastcodec.ErrTooLong) {
			failures++
		}
	}
	if failures == 0 {
		t.Error("no string was too long")
	}
}

func TestDirectAnswerFailsLikeTheStruct(t *testing.T) {
	q := &newCluster().Quorum
	body := must(new(describequorum.RequestData).AppendTo(nil, 2))
	direct, byStruct := must(new(DirectQuorumHandler).Answer(q, body, 2)), must(new(QuorumHandler).Answer(q, body, 2))
	_, highest, _ := fastcodec.DescribeQuorum.Versions()
	for name, write := range map[string]func(fastcodec.Appender) ([]byte, error){
		"a negative version": func(a fastcodec.Appender) ([]byte, error) { return a.AppendTo(nil, -1) },
		"an unknown version": func(a fastcodec.Appender) ([]byte, error) { return a.AppendTo(nil, highest+1) },
		"another API": func(a fastcodec.Appender) ([]byte, error) {
			return fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Metadata}, a)
		},
		"a request": func(a fastcodec.Appender) ([]byte, error) {
			return fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.DescribeQuorum}, a)
		},
	} {
		_, want := write(byStruct)
		if got, err := write(direct); len(got) > 0 || err == nil || err.Error() != fmt.Sprint(want) {
			t.Errorf("%s: got %d bytes and error %v, want %v", name, len(got), err, want)
		}
	}
	if _, err := new(DirectQuorumHandler).Answer(q, nil, 2); !errors.Is(err, fastcodec.ErrShort) {
		t.Errorf("an empty request gives %v", err)
	}
}

func TestDirectAnswerAllocatesNothing(t *testing.T) {
	q := &newCluster().Quorum
	var req describequorum.RequestData
	req.AddPartition(topic, 0)
	req.AddPartition([]byte(longName), 0)
	var h DirectQuorumHandler
	var out fastcodec.Encoder
	for version := range int16(3) {
		body := must(req.AppendTo(nil, version))
		header := fastcodec.ResponseHeaderData{Key: fastcodec.DescribeQuorum, Version: version}
		noAllocations(t, func() {
			check(out.Response(&header, must(h.Answer(q, body, version))))
			out.Release()
		})
	}
}
