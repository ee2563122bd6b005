package varied

import (
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A Payload is a kind of record. How well it compresses, and how fast, depends on the kind.
type Payload struct {
	Name string
	next func(*source) records.RecordData
}

// Payloads has records like those of production topics. Only "orders" has headers.
var Payloads = []Payload{
	{"JSON", (*source).event},
	{"Avro", (*source).trade},
	{"base64", (*source).encrypted},
	{"base32", func(s *source) records.RecordData {
		return value(base32.StdEncoding.AppendEncode(nil, s.bytes(200, 600)))
	}},
	{"hex", func(s *source) records.RecordData { return value(hex(s.Rand, 400+s.IntN(400))) }},
	{"floats", (*source).embedding},
	{"JSON with base64", (*source).attachment},
	{"base64 mixed with JSON", (*source).eventOrBase64},
	{"floats with text", (*source).embeddingWithText},
	{"random", func(s *source) records.RecordData { return value(s.bytes(200, 400)) }},
	{"orders", func(s *source) records.RecordData { return record(s.Rand) }},
}

// Filled returns count batches, the same for each call. Each is filled as a producer fills it,
// until the next record would take it above size bytes before compression.
func (p Payload) Filled(count, size int) []Batch {
	return p.batches(count, func(_ *source, _, bytes int) bool { return bytes <= size })
}

// Small returns count batches of 1 to 3 records, the same for each call.
func (p Payload) Small(count int) []Batch {
	// Records 2, 3 and 4 are added with a chance of 2/3, 1/2 and 0, so the counts are equally likely.
	return p.batches(count, func(s *source, n, _ int) bool { return s.IntN(5-n) > 0 })
}

// batches adds a second or later record to a batch if fits allows the resulting number of
// records and bytes.
func (p Payload) batches(count int, fits func(s *source, n, bytes int) bool) []Batch {
	const overhead = 10 // of a record, roughly
	r := rand.New(rand.NewPCG(7, 11))
	s := &source{Rand: r, popular: rand.NewZipf(r, 1.2, 4, 1<<20)}
	all := make([]Batch, count)
	d := p.next(s)
	for i := range all {
		bytes := records.BatchHeaderSize
		var delta int64
		for {
			bytes += overhead + len(d.Key) + len(d.Value)
			for _, h := range d.Headers {
				bytes += 2 + len(h.Key) + len(h.Value)
			}
			if len(all[i]) > 0 && !fits(s, len(all[i])+1, bytes) {
				break
			}
			d.OffsetDelta, d.TimestampDelta = int32(len(all[i])), delta
			all[i] = append(all[i], d)
			delta += int64(s.IntN(7))
			d = p.next(s)
		}
		all[i].pack()
	}
	return all
}

// A source makes the records of one topic.
type source struct {
	*rand.Rand
	popular       *rand.Zipf // users, articles and accounts: a few are frequent
	now, sequence int64      // now is in milliseconds since FirstTimestamp
}

func value(v []byte) records.RecordData { return records.RecordData{Value: v} }

// tick returns the time of the next record.
func (s *source) tick() time.Time {
	s.now += int64(s.IntN(7))
	s.sequence++
	return time.UnixMilli(FirstTimestamp + s.now).UTC()
}

// pick prefers the first words.
func (s *source) pick(words ...string) string { return words[s.IntN(1+s.IntN(len(words)))] }

// id returns the id of a user or an article, in which all digits look random.
func (s *source) id() uint64 { return scramble(s.popular.Uint64()) }

func scramble(x uint64) uint64 {
	x = (x + 1) * 0x9e3779b97f4a7c15
	return (x ^ x>>29) * 0xbf58476d1ce4e5b9
}

func (s *source) bytes(least, most int) []byte {
	b := make([]byte, least+s.IntN(most-least))
	for i := range b {
		b[i] = byte(s.Uint32())
	}
	return b
}

// event returns what a web shop reports of a click, in about 480 bytes of JSON.
func (s *source) event() records.RecordData {
	user := s.id()
	v := fmt.Appendf(nil, `{"event_id":"%s-%s-4%s-a%s-%s",`, hex(s.Rand, 8), hex(s.Rand, 4), hex(s.Rand, 3), hex(s.Rand, 3), hex(s.Rand, 12))
	v = fmt.Appendf(v, `"type":%q,"time":%q,`,
		s.pick("page_view", "click", "scroll", "search", "add_to_cart", "checkout", "login"), s.tick().Format("2006-01-02T15:04:05.000Z"))
	v = fmt.Appendf(v, `"user":{"id":%d,"session":"%016x","country":%q,"premium":%t},`,
		user%9e7, scramble(user), s.pick("US", "DE", "GB", "IN", "BR", "FR", "JP", "CA"), user%5 == 0)
	v = fmt.Appendf(v, `"page":"/%s/%s/%d",`,
		s.pick("shop", "offers", "reviews"), s.pick("shoes", "kitchen", "garden", "audio", "books", "toys", "outdoor"), s.id()%1e6)
	v = fmt.Appendf(v, `"referrer":%q,"ip":"10.%d.%d.%d",`,
		s.pick("", "search", "newsletter", "social", "partner"), byte(user>>8), byte(user>>16), byte(user>>24))
	v = fmt.Appendf(v, `"agent":"Mozilla/5.0 (%s) %s/%d.0.%d","items":[`,
		s.pick("Windows NT 10.0; Win64; x64", "iPhone; CPU iPhone OS 18_1 like Mac OS X", "Linux; Android 15", "Macintosh; Intel Mac OS X 10_15_7"),
		s.pick("Chrome", "Safari", "Firefox"), 128+user%9, 6000+user%7*131)
	for i := range s.IntN(4) {
		if i > 0 {
			v = append(v, ',')
		}
		article := s.id()
		v = fmt.Appendf(v, `{"sku":"SKU-%07d","price":%d.%02d,"quantity":%d,"currency":"EUR"}`, article%1e7, article%300, article%4*33, 1+s.IntN(3))
	}
	v = fmt.Appendf(v, `],"load_ms":%d,"schema":3}`, int(s.ExpFloat64()*300))
	return records.RecordData{Key: fmt.Appendf(nil, "user-%d", user%9e7), Value: v}
}

// attachment returns an event with an encrypted field.
func (s *source) attachment() records.RecordData {
	d := s.event()
	d.Value = fmt.Appendf(d.Value[:len(d.Value)-1], `,"sealed":%q}`, base64.StdEncoding.EncodeToString(s.bytes(100, 2000)))
	return d
}

// encrypted returns random bytes in base64.
func (s *source) encrypted() records.RecordData {
	return value(base64.StdEncoding.AppendEncode(nil, s.bytes(400, 800)))
}

// eventOrBase64 returns a record of a topic in which half of the values are encrypted.
func (s *source) eventOrBase64() records.RecordData {
	if s.IntN(2) == 0 {
		return s.encrypted()
	}
	return s.event()
}

// trade returns an order at a stock exchange, in about 90 bytes of Avro.
func (s *source) trade() records.RecordData {
	v := []byte{0, 0, 0, 1, 42} // the id of the schema in a registry
	long := func(x int64) { v = binary.AppendVarint(v, x) }
	double := func(x float64) { v = binary.LittleEndian.AppendUint64(v, math.Float64bits(x)) }
	text := func(x string) {
		long(int64(len(x)))
		v = append(v, x...)
	}
	account, stock := s.id()%1e9, scramble(s.popular.Uint64()%500)
	long(4e9 + s.sequence)
	long(s.tick().UnixMicro() + s.Int64N(1000))
	text(fmt.Sprintf("%c%c%c%c", 'A'+stock%26, 'A'+stock>>8%26, 'A'+stock>>16%26, 'A'+stock>>24%26))
	text(fmt.Sprintf("ACC-%09d", account))
	double(float64(stock%40000+s.Uint64N(40)) / 100) // price
	double(float64(100 * (1 + s.IntN(20))))          // quantity
	long(s.Int64N(2))                                // buy or sell
	text(s.pick("XNAS", "XNYS", "BATS", "ARCX", "IEXG"))
	text(s.pick("FILLED", "PARTIALLY_FILLED", "NEW", "CANCELLED", "REJECTED"))
	text(s.pick("LIMIT", "MARKET", "STOP_LIMIT"))
	text("USD")
	if s.IntN(3) > 0 { // a union of null and string
		long(0)
	} else {
		long(1)
		text(fmt.Sprintf("gateway-%02d.%s", s.IntN(12), s.pick("east", "west")))
	}
	fees := []string{"commission", "exchange_fee"}[:s.IntN(3)]
	if len(fees) > 0 {
		long(int64(len(fees)))
	}
	for _, fee := range fees {
		text(fee)
		double(float64(s.IntN(200)) / 100)
	}
	long(0)                                             // the end of the map
	v = binary.LittleEndian.AppendUint64(v, s.Uint64()) // a trace id
	return records.RecordData{Key: binary.BigEndian.AppendUint64(nil, account), Value: v}
}

// embedding returns a vector of 64 to 192 values of type float32.
func (s *source) embedding() records.RecordData { return value(s.floats(64 + s.IntN(129))) }

func (s *source) floats(count int) (v []byte) {
	for range count {
		v = binary.LittleEndian.AppendUint32(v, math.Float32bits(float32(s.NormFloat64()/10)))
	}
	return v
}

// embeddingWithText returns a vector of 384 values of type float32, followed by the event that
// it describes.
func (s *source) embeddingWithText() records.RecordData {
	d := s.event()
	d.Value = append(s.floats(384), d.Value...)
	return d
}
