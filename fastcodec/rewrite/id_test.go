package rewrite

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/verify"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// TestBatches: the producer ids of record batches are edited. Correct checksums stay
// correct, wrong ones wrong. Other formats, and bytes that aren't batches, stay.
func TestBatches(t *testing.T) {
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	r, forced := compiled(t, Edits{Producers: IDs{turned, turned}}, false), compiled(t, same(), true)
	edited := 0
	lines(t, "vectors/records.jsonl.gz", func(line []byte) {
		var d struct {
			Magic         int8
			Codec, Flavor string
			Bytes         string
			Batches       []struct {
				At, Size int
				Valid    bool
			}
		}
		if err := json.Unmarshal(line, &d); err != nil {
			t.Fatal(err)
		}
		for _, damage := range []bool{false, true} {
			records := conform.Unhex(d.Bytes)
			if damage && len(d.Batches) > 0 {
				records[d.Batches[0].At+d.Batches[0].Size-1] ^= 1
			}
			want := bytes.Clone(records)
			changes := 0
			for _, b := range d.Batches {
				batch := want[b.At : b.At+b.Size]
				id := int64(0)
				if d.Magic == 2 {
					id = int64(binary.BigEndian.Uint64(batch[43:]))
				}
				if d.Magic != 2 || id < 0 {
					continue
				}
				changes++
				was := crc32.Checksum(batch[21:], castagnoli)
				binary.BigEndian.PutUint64(batch[43:], uint64(turned(id)))
				is := crc32.Checksum(batch[21:], castagnoli)
				binary.BigEndian.PutUint32(batch[17:], binary.BigEndian.Uint32(batch[17:])^was^is)
			}
			frame := fetched(t, records)
			out, changed, err := r.Response(nil, frame, &Context{Key: fastcodec.Fetch, Version: 11})
			if err != nil || changed != (changes > 0) {
				t.Fatalf("magic %d, %s, %s: changed %v, %v; %d batches", d.Magic, d.Codec, d.Flavor, changed, err, changes)
			}
			if changed && !bytes.Equal(out, fetched(t, want)) {
				t.Fatalf("magic %d, %s, %s", d.Magic, d.Codec, d.Flavor)
			}
			edited += changes
			if out, changed, err = forced.Response(nil, frame, &Context{Key: fastcodec.Fetch, Version: 11}); err != nil || !changed || !bytes.Equal(out, frame) {
				t.Fatalf("magic %d, %s, %s: forced: %v", d.Magic, d.Codec, d.Flavor, err)
			}
		}
	})
	if edited < 10 {
		t.Errorf("%d batches edited", edited)
	}
}

// fetched returns a Fetch v11 response with records in one partition.
func fetched(t testing.TB, records []byte) []byte {
	b := []byte{0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1}
	b = append(b, make([]byte, 4+2+8+8+8)...)
	b = append(b, 0xff, 0xff, 0xff, 0xff) // no aborted transactions
	b = append(b, 0xff, 0xff, 0xff, 0xff) // no preferred replica
	b = fastcodec.AppendBytes(b, records)
	return frameOf(b, len(b), nil)
}

// TestGuesses: guessing the layout of array elements doesn't change results or errors,
// whatever the order of equal and unequal elements.
func TestGuesses(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	edits := Edits{Topics: renamed, Brokers: IDs{shifted, shifted}}
	topics, brokers, both := compiled(t, Edits{Topics: renamed}, false), compiled(t, Edits{Brokers: edits.Brokers}, false), compiled(t, edits, false)
	for _, version := range []int16{5, 8, 12} {
		m := messageAt(t, fastcodec.Metadata, true, version)
		v := &vector{API: fastcodec.Metadata, Name: "Metadata", Kind: "response", Version: version}
		head := headOf(v, m.HeaderVersion())
		for range testenv.Scale(8, 60) {
			in := metadata(random, version)
			text, err := json.Marshal(in)
			if err != nil {
				t.Fatal(err)
			}
			body, err := m.AppendFromJSON(nil, text)
			if err != nil {
				t.Fatal(err)
			}
			frame := frameOf(append(bytes.Clone(head), 0), len(head), body)
			for i, r := range []*Rewriter{topics, brokers, both} {
				want := decode(t, text)
				eachMember(want, func(name string, v any) any {
					switch name {
					case "name":
						if i != 1 && v != "" {
							return renamedValue(v)
						}
					case "nodeId", "controllerId", "leaderId", "replicaNodes", "isrNodes", "offlineReplicas":
						if i != 0 {
							return shiftedValue(v)
						}
					}
					return v
				})
				out, changed, err := r.Response(nil, frame, contextOf(v, 0))
				if err != nil || !changed {
					t.Fatalf("v%d: changed %v, %v", version, changed, err)
				}
				if d := verify.CompareJSON(jsonOf(t, m, out[len(head):]), want); d != nil {
					t.Fatalf("v%d: %s", version, d)
				}
				// Damaged, it has the error that package layout finds.
				cut := bytes.Clone(frame)
				for range 20 {
					at := len(head) + random.IntN(len(body))
					was := cut[at]
					cut[at] = byte(random.Uint32())
					_, want := m.Walk(cut[len(head):], nil)
					_, _, err := r.Response(nil, cut, contextOf(v, 0))
					var a, b *fastcodec.Error
					if err != nil && (!errors.As(err, &a) || !errors.As(want, &b) || *a != *b) {
						t.Fatalf("v%d: %v, want %v", version, err, want)
					}
					cut[at] = was
				}
			}
		}
	}
}

// metadata returns a Metadata response whose partitions have a few layouts, in longer and
// shorter sequences.
func metadata(r *rand.Rand, version int16) any {
	ids := func(n int) (list []any) {
		list = []any{}
		for range n {
			list = append(list, r.IntN(8)-1)
		}
		return list
	}
	var topics []any
	for range 1 + r.IntN(4) {
		var partitions []any
		for range 1 + r.IntN(6) {
			a, b, c := r.IntN(4), r.IntN(4), r.IntN(2)
			for range 1 + r.IntN(8) {
				p := map[string]any{"errorCode": 0, "partitionIndex": r.IntN(100), "leaderId": r.IntN(5), "replicaNodes": ids(a), "isrNodes": ids(b), "offlineReplicas": ids(c)}
				if version >= 7 {
					p["leaderEpoch"] = 7
				}
				if version >= 12 && r.IntN(20) == 0 {
					p["unknownTags"] = []any{map[string]any{"tag": 9, "data": "AAE="}}
				}
				partitions = append(partitions, p)
			}
		}
		topic := map[string]any{"errorCode": 0, "name": strings.Repeat("t", r.IntN(40)), "isInternal": false, "partitions": partitions}
		if version >= 8 {
			topic["topicAuthorizedOperations"] = 0
		}
		if version >= 10 {
			topic["topicId"] = "AAAAAAAAAAAAAAAAAAAAAA"
		}
		topics = append(topics, topic)
	}
	var brokers []any
	for i := range r.IntN(9) {
		brokers = append(brokers, map[string]any{"nodeId": i, "host": fmt.Sprint("broker-", i), "port": 9092, "rack": nil})
	}
	m := map[string]any{"throttleTimeMs": 0, "brokers": append([]any{}, brokers...), "clusterId": "c", "controllerId": 1, "topics": topics}
	if version >= 8 && version <= 10 {
		m["clusterAuthorizedOperations"] = 0
	}
	return m
}

// eachMember replaces every value that is neither an object nor an array by the result of
// f for it.
func eachMember(v any, f func(name string, v any) any) {
	switch v := v.(type) {
	case map[string]any:
		for name, old := range v {
			switch old := old.(type) {
			case map[string]any:
				eachMember(old, f)
			case []any:
				for i, e := range old {
					if object, ok := e.(map[string]any); ok {
						eachMember(object, f)
					} else {
						old[i] = f(name, e)
					}
				}
			default:
				v[name] = f(name, old)
			}
		}
	}
}

// TestManyIDs: repeated ids are edited correctly even if there are more than idTable can
// keep.
func TestManyIDs(t *testing.T) {
	m := messageAt(t, fastcodec.Metadata, true, 12)
	factor := int64(7)
	edit := func(id int64) int64 { return id*factor + 1 }
	r := compiled(t, Edits{Brokers: IDs{Response: edit}}, false)
	var partitions []any
	for i := range 400 {
		partitions = append(partitions, map[string]any{"errorCode": 0, "partitionIndex": i, "leaderId": i % 90, "leaderEpoch": 1, "replicaNodes": []any{i % 90, (i + 32) % 90, i % 3}, "isrNodes": []any{i % 7, math.MaxInt32}, "offlineReplicas": []any{}})
	}
	in := map[string]any{"throttleTimeMs": 0, "brokers": []any{}, "clusterId": nil, "controllerId": -1, "topics": []any{map[string]any{"errorCode": 0, "name": "t", "topicId": "AAAAAAAAAAAAAAAAAAAAAA", "isInternal": false, "partitions": partitions, "topicAuthorizedOperations": 0}}}
	text, err := json.Marshal(in)
	if err != nil {
		t.Fatal(err)
	}
	for ; factor < 10; factor++ { // later frames begin with a guess, but without the results of earlier ones
		want := decode(t, text)
		eachMember(want, func(name string, v any) any {
			switch name {
			case "leaderId", "replicaNodes", "isrNodes":
				return numberValue(v, func(id int64) int64 { return edit(id) & math.MaxInt32 })
			}
			return v
		})
		got, err := exchange(t, r, fastcodec.Metadata, 12, true, &Context{}, string(text))
		if err != nil {
			t.Fatal(err)
		}
		if d := verify.CompareJSON(decode(t, []byte(got)), want); d != nil {
			t.Fatalf("%v: %v", m.Name(), d)
		}
	}
}

// Guessed layouts are for node ids, which have only four bytes.
func TestProducerIDsInManyEqualElementsAreEditedWhole(t *testing.T) {
	const list = `"abortedTransactions":[`
	in := smallestWith(fastcodec.Fetch, true, list, list+strings.Repeat(`{"producerId":7,"firstOffset":0},`, 8))
	_, version, _ := fastcodec.Fetch.Versions()
	got, err := exchange(t, compiled(t, Edits{Producers: IDs{Response: turned}}, false), fastcodec.Fetch, version, true, &Context{}, in)
	if want := fmt.Sprintf(`"producerId":%d,`, turned(7)); err != nil || strings.Count(got, want) != 8 {
		t.Errorf("got %s, %v; want %s eight times", got, err, want)
	}
}
