package records

import (
	"bytes"
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// A filler returns about n bytes of one kind.
type filler func(r *rand.Rand, n int) []byte

func fillRandom(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func fillBase64(r *rand.Rand, n int) []byte {
	return base64.StdEncoding.AppendEncode(nil, fillRandom(r, n*3/4))
}

func fillBase32(r *rand.Rand, n int) []byte {
	return base32.StdEncoding.AppendEncode(nil, fillRandom(r, n*5/8))
}

func fillHex(r *rand.Rand, n int) []byte { return hex.AppendEncode(nil, fillRandom(r, n/2)) }

// signedFraction returns a number between -1 and 1, with the same bits on every processor.
func signedFraction(r *rand.Rand) float64 { return float64(r.Int64()-1<<62) / (1 << 62) }

func fillFloat32(r *rand.Rand, n int) (b []byte) {
	for range n / 4 {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(signedFraction(r))))
	}
	return b
}

func fillFloat64(r *rand.Rand, n int) (b []byte) {
	for range n / 8 {
		b = binary.BigEndian.AppendUint64(b, math.Float64bits(signedFraction(r)))
	}
	return b
}

func fillJSON(r *rand.Rand, n int) (b []byte) {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	for len(b) < n {
		b = fmt.Appendf(b, `{"id":"%016x","type":%q,"user":{"id":%d,"country":%q},"page":"/shop/%s/%d","load_ms":%d}`,
			r.Uint64(), pick("page_view", "click", "checkout"), r.IntN(5000), pick("US", "DE", "IN", "BR"),
			pick("shoes", "kitchen", "garden", "audio"), r.IntN(300), r.IntN(900))
	}
	return b
}

// fillRows returns binary rows like those of Avro.
func fillRows(r *rand.Rand, n int) (b []byte) {
	for len(b) < n {
		b = binary.AppendVarint(append(b, 0, 0, 0, 1, 42), 4e9+r.Int64N(1e6))
		b = fmt.Appendf(b, "\x1aACC-%09d", r.IntN(1e4))
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(r.IntN(40000))/100))
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(100*r.IntN(20))))
		b = append(b, []string{"\x0cFILLED", "\x06NEW", "\x12CANCELLED"}[r.IntN(3)]...)
		b = binary.LittleEndian.AppendUint64(append(b, 0), r.Uint64())
	}
	return b
}

var fillers = map[string]filler{"base64": fillBase64, "base32": fillBase32, "hex": fillHex, "float32": fillFloat32, "float64": fillFloat64}

// A position says where a record is in its batch.
type position struct {
	index    int
	at, size int // the bytes of the values before it, and of all values
}

// A mixture returns the value of a record.
type mixture func(r *rand.Rand, fill filler, p position) []byte

var mixtures = map[string]mixture{
	"alone": func(r *rand.Rand, fill filler, _ position) []byte {
		return fill(r, 504)
	},
	"in a short record": func(r *rand.Rand, fill filler, _ position) []byte {
		return append(fillJSON(r, 200), fill(r, 300)...)
	},
	"in an envelope": func(r *rand.Rand, fill filler, p position) []byte {
		return fmt.Appendf(nil, `{"id":%d,"type":"sealed","payload":"%s"}`, p.index, fill(r, 1000))
	},
	"in some records": func(r *rand.Rand, fill filler, p position) []byte {
		return []filler{fillJSON, fill}[p.index%2](r, 400)
	},
	"after random": func(r *rand.Rand, fill filler, p position) []byte {
		return []filler{fillRandom, fill}[3*p.at/p.size/2](r, 300)
	},
}

var batchSizes = [...]int{1 << 10, 16 << 10, 100 << 10, 1 << 20}

// mixedValues returns the values of a batch, the same for each call.
func mixedValues(fill filler, mix mixture, size int) (values [][]byte) {
	r := rand.New(rand.NewPCG(1, uint64(size)))
	for at := 0; at < size; {
		value := mix(r, fill, position{len(values), at, size})
		values = append(values, value)
		at += len(value)
	}
	return values
}

// buildValues returns a batch that is valid until the next use of b.
func buildValues(t *testing.T, b *Builder, codec Codec, values [][]byte) Batch {
	h := NewBatchHeader()
	h.Attributes = h.Attributes.WithCodec(codec)
	b.Begin(h)
	for i, value := range values {
		b.Append(int64(i), nil, value)
	}
	data, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return Batch{data: data}
}

func hasValues(batch Batch, values [][]byte) bool {
	r := Reader{Strict: true}
	defer r.Release()
	if r.OpenChecked(batch) != nil {
		return false
	}
	for _, value := range values {
		if !r.Next() || !bytes.Equal(r.Record().Value(), value) {
			return false
		}
	}
	return !r.Next()
}

// javaSizes has the sizes of the batches that MemoryRecordsBuilder of kafka-clients 4.4.0 makes of
// mixedValues, at its default levels, for each of batchSizes.
var javaSizes = []struct {
	filler, mixture string
	gzip, zstd      [len(batchSizes)]int
}{
	{"base32", "after random", [...]int{1324, 16344, 94681, 957941}, [...]int{1313, 16504, 101337, 964107}},
	{"base32", "alone", [...]int{1094, 11215, 69772, 713869}, [...]int{1097, 10997, 68527, 691772}},
	{"base32", "in a short record", [...]int{772, 8609, 51815, 527284}, [...]int{791, 8520, 51394, 517934}},
	{"base32", "in an envelope", [...]int{813, 10835, 66822, 682953}, [...]int{805, 10577, 64853, 661238}},
	{"base32", "in some records", [...]int{759, 7957, 47753, 485697}, [...]int{776, 7902, 47764, 482896}},
	{"base64", "after random", [...]int{1320, 16638, 98401, 995708}, [...]int{1309, 16748, 104012, 1008504}},
	{"base64", "alone", [...]int{1279, 12950, 79971, 816713}, [...]int{1295, 13043, 81037, 824025}},
	{"base64", "in a short record", [...]int{805, 9408, 57493, 583817}, [...]int{817, 9465, 58031, 587282}},
	{"base64", "in an envelope", [...]int{915, 12470, 76467, 780752}, [...]int{921, 12564, 77078, 783536}},
	{"base64", "in some records", [...]int{772, 8610, 51956, 529139}, [...]int{793, 8643, 52400, 532512}},
	{"float32", "after random", [...]int{1320, 16800, 102989, 1050722}, [...]int{1309, 17068, 106307, 1057458}},
	{"float32", "alone", [...]int{1555, 15679, 96695, 986219}, [...]int{1541, 15673, 96962, 984073}},
	{"float32", "in a short record", [...]int{968, 11057, 67555, 688185}, [...]int{963, 11114, 67813, 690604}},
	{"float32", "in an envelope", [...]int{1105, 15082, 92886, 946566}, [...]int{1094, 15076, 92680, 943323}},
	{"float32", "in some records", [...]int{879, 9983, 60470, 615325}, [...]int{894, 10006, 60736, 616866}},
	{"float64", "after random", [...]int{1316, 16788, 103831, 1061170}, [...]int{1305, 16996, 106158, 1068675}},
	{"float64", "alone", [...]int{1596, 16209, 99975, 1019262}, [...]int{1612, 16241, 100246, 1014180}},
	{"float64", "in a short record", [...]int{972, 11614, 69401, 705104}, [...]int{946, 11651, 69688, 707788}},
	{"float64", "in an envelope", [...]int{1130, 15608, 96010, 978794}, [...]int{1119, 15616, 95652, 974708}},
	{"float64", "in some records", [...]int{904, 10243, 62016, 630951}, [...]int{921, 10238, 62151, 632233}},
	{"hex", "after random", [...]int{1320, 15724, 92472, 929184}, [...]int{1309, 16003, 99325, 930128}},
	{"hex", "alone", [...]int{950, 9977, 60902, 617360}, [...]int{905, 8889, 56253, 574821}},
	{"hex", "in a short record", [...]int{671, 7566, 45771, 464840}, [...]int{657, 6947, 42968, 442210}},
	{"hex", "in an envelope", [...]int{696, 9665, 58536, 593004}, [...]int{671, 8522, 53704, 549773}},
	{"hex", "in some records", [...]int{669, 7028, 42119, 427146}, [...]int{678, 6478, 39730, 410580}},
}

// allowedPercent returns by how much a batch of javaSizes may exceed Java's size.
func allowedPercent(filler, mixture string, size, level int) int {
	// zstd stores literals unless coding saves a 16th, and floats are close to that.
	barelyShrinks := filler == "float64" || filler == "float32" && size <= 1<<10
	switch {
	case mixture == "alone" && !barelyShrinks:
		return 3
	case level == 1: // it finds fewer repeats in JSON
		return 8
	}
	return 6
}

func TestDataWithoutRepeatsShrinksAboutAsInJava(t *testing.T) {
	testenv.NeedMemory(t)
	var b Builder
	var m Mapper
	defer b.Release()
	defer m.Release()
	for _, java := range javaSizes {
		for i, size := range batchSizes {
			if size > 100<<10 && (testing.Short() || testenv.Race) {
				continue
			}
			values := mixedValues(fillers[java.filler], mixtures[java.mixture], size)
			for codec, want := range map[Codec]int{Gzip: java.gzip[i], Zstd: java.zstd[i]} {
				check := func(how string, batch Batch, level int) {
					name := fmt.Sprintf("%s %s, %d KiB, %v, %s", java.filler, java.mixture, size>>10, codec, how)
					if len(batch.data) > want+want*allowedPercent(java.filler, java.mixture, size, level)/100 {
						t.Errorf("%s: %d bytes, Java has %d", name, len(batch.data), want)
					}
					if !hasValues(batch, values) {
						t.Errorf("%s: other records", name)
					}
				}
				b.Level = 0
				check("built", buildValues(t, &b, codec, values), 0)
				if size > 100<<10 {
					continue
				}
				longer := buildValues(t, &b, codec, append(values, nil))
				for _, level := range []int{0, 1, 7} {
					m.Level = level
					edited, _, err := m.MapBatch(nil, longer, func(x Record, _ *Edit) bool { return x.Value() != nil })
					if err != nil {
						t.Fatal(err)
					}
					check(fmt.Sprint("edited at level ", level), Batch{data: edited}, level)
				}
			}
		}
	}
}

// wantRoundTrip compresses plain after other bytes, and returns the size of the result.
func wantRoundTrip(t *testing.T, plain []byte, codec Codec, level int) int {
	t.Helper()
	const prefix = "header"
	b := buffer{strict: true}
	defer b.release()
	out, err := appendCompressed([]byte(prefix), plain, codec, Magic2, level)
	if err == nil {
		err = b.decompress(codec, Magic2, out[len(prefix):], len(plain))
	}
	if err != nil || b.refused != nil || !bytes.HasPrefix(out, []byte(prefix)) || !bytes.Equal(b.bytes(), plain) {
		t.Fatalf("%d bytes, %v, level %d: other bytes, %v, %v", len(plain), codec, level, err, b.refused)
	}
	return len(out) - len(prefix)
}

func TestAnyMixtureIsRead(t *testing.T) {
	testenv.NeedMemory(t)
	r := rand.New(rand.NewPCG(2, 3))
	fillZeros := func(_ *rand.Rand, n int) []byte { return make([]byte, n) }
	all := []filler{fillRandom, fillBase64, fillHex, fillFloat32, fillFloat64, fillJSON, fillRows, fillZeros}
	for range 200 {
		var plain []byte
		for range 1 + r.IntN(6) {
			plain = append(plain, all[r.IntN(len(all))](r, 8+r.IntN(1<<(6+r.IntN(13))))...)
		}
		wantRoundTrip(t, plain, Gzip, r.IntN(9))
		wantRoundTrip(t, plain, Zstd, r.IntN(9))
		wantRoundTrip(t, plain, LZ4, r.IntN(3))
	}
}

// The sizes are those at which a sample or a block changes.
func TestBase64ShrinksAroundEveryLimit(t *testing.T) {
	text := fillBase64(rand.New(rand.NewPCG(4, 5)), 200<<10)
	for _, limit := range []int{minSampled + 1, 1 << 10, 1 << 14, 1 << 15, 1 << 16, zstdBlockSize, zstdBlockSize + 64} {
		for n := limit - 1; n <= limit+1; n++ {
			for _, codec := range []Codec{Gzip, Zstd} {
				if size := wantRoundTrip(t, text[:n], codec, 0); size > n*76/100+80 {
					t.Errorf("%v: %d bytes of base64 take %d", codec, n, size)
				}
			}
		}
	}
}

func TestRepeatedBase64IsFoundAgain(t *testing.T) {
	r := rand.New(rand.NewPCG(6, 7))
	for _, n := range []int{600, 20_000} {
		plain := bytes.Repeat(fillBase64(r, n), 8)
		for _, codec := range []Codec{Gzip, Zstd} {
			if size := wantRoundTrip(t, plain, codec, 1); size > len(plain)/5 {
				t.Errorf("%v: 8 copies of %d bytes take %d", codec, n, size)
			}
		}
	}
}

func TestShortValuesWithoutRepeatsShrink(t *testing.T) {
	r := rand.New(rand.NewPCG(8, 9))
	var plain []byte
	for range 250 {
		plain = append(append(plain, fillBase64(r, 8)...), ',')
	}
	for _, codec := range []Codec{Gzip, Zstd} {
		if size := wantRoundTrip(t, plain, codec, 1); size > len(plain)*8/10 {
			t.Errorf("%v: %d bytes take %d", codec, len(plain), size)
		}
	}
}

// The proxy's default for fetched batches is level 1, which must not turn into a slower one.
func TestChosenLevelRuns(t *testing.T) {
	r := rand.New(rand.NewPCG(10, 11))
	plain := slices.Concat(fillFloat32(r, 4<<10), fillJSON(r, 12<<10))

	var member bytes.Buffer
	w, err := gzip.NewWriterLevel(&member, gzip.BestSpeed)
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.Write(plain)
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(true))
	if err != nil {
		t.Fatal(err)
	}
	for codec, want := range map[Codec][]byte{Gzip: member.Bytes(), Zstd: e.EncodeAll(plain, nil)} {
		got, err := appendCompressed(nil, plain, codec, Magic2, 1)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%v: got %d bytes and error %v, want the %d of the library's fastest level", codec, len(got), err, len(want))
		}
	}
}

func TestHigherLevelsCompressBetter(t *testing.T) {
	plain := fillJSON(rand.New(rand.NewPCG(12, 13)), 200<<10)
	for codec, levels := range map[Codec][]int{Gzip: {1, 5, 9}, Zstd: {1, 7, 12}} {
		previous := len(plain)
		for _, level := range levels {
			size := wantRoundTrip(t, plain, codec, level)
			if size >= previous {
				t.Errorf("%v: level %d gives %d bytes, and the preceding one %d", codec, level, size, previous)
			}
			previous = size
		}
	}
	if wantRoundTrip(t, plain, Zstd, 3) != wantRoundTrip(t, plain, Zstd, 0) {
		t.Error("zstd's level 3 isn't the default")
	}
}

func TestDataWithoutRepeatsIsCompressedWithoutAllocation(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("the race detector empties pools at random, and kafkawiredebug allocates")
	}
	var inputs [][]byte
	for _, name := range []string{"alone", "in a short record", "after random"} {
		for _, size := range []int{1 << 10, 200 << 10} {
			inputs = append(inputs, slices.Concat(mixedValues(fillFloat64, mixtures[name], size)...))
		}
	}
	inputs = append(inputs, fillRandom(rand.New(rand.NewPCG(16, 17)), 200<<10))
	dst := make([]byte, 0, 1<<20)
	for _, codec := range []Codec{Gzip, Zstd} {
		allocations := testenv.Allocations(5, func() {
			for _, plain := range inputs {
				for level := range 2 {
					if _, err := appendCompressed(dst, plain, codec, Magic2, level); err != nil {
						t.Fatal(err)
					}
				}
			}
		})
		if allocations != 0 {
			t.Errorf("%v: %v allocations", codec, allocations)
		}
	}
}
