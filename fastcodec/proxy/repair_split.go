// Batches with acks 0 that edits have enlarged beyond the brokers' default limit. A broker would
// refuse them without telling the producer. Such a producer neither counts responses nor retries,
// so its records can go in several requests.

package proxy

import (
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// pieceMost is the size of a piece's records before compression. It leaves room for the batch's
// header, for longer deltas, and for data that compression enlarges.
const pieceMost = 1_000_000

// A splitter has the memory to split the batches of one request.
type splitter struct {
	header  fastcodec.RequestHeaderData // of each new request
	view    produce.Request
	data    produce.RequestData
	reader  records.Reader
	builder records.Builder
	headers []records.Header
}

var splitters = sync.Pool{New: func() any { return new(splitter) }}

// splitBatches returns requests with the records of a Produce request, in batches within defaultBatchLimit.
// If that fails, it returns frame: the broker may have a higher limit, and otherwise warnOfUnconfirmed logs the loss.
func (s *Session) splitBatches(frame []byte, h fastcodec.RequestHeader) []byte {
	x := splitters.Get().(*splitter)
	defer splitters.Put(x)
	if x.view.Parse(frame[fastcodec.SizePrefix+len(h.Bytes()):], h.Version()) != nil {
		return frame
	}
	x.header = fastcodec.RequestHeaderData{Key: h.Key(), Version: h.Version(), CorrelationID: h.CorrelationID(), ClientID: h.ClientID()}
	options := &s.edits().records
	x.reader.Budget, x.builder.Level = options.Budget, options.RequestLevel

	f := &s.requests
	out, err := f.Room(len(frame)), error(errLeft)
	defer s.turn.Release()
	if s.proxy.memory.Turns.Take(&s.turn.Turn, s.turn.claim, "") { // it costs as much as an edit
		s.turn.Working.Store(true)
		out, err = x.appendRequests(out)
	}
	if err != nil {
		f.Keep(out[:0])
		return frame
	}
	return f.Keep(out)
}

// appendRequests appends the requests that stand for x.view. Partitions that stay whole share
// a request, so that many small ones don't multiply the header.
func (x *splitter) appendRequests(out []byte) (_ []byte, err error) {
	defer x.reader.Release()
	defer x.builder.Release()
	x.data.Reset()
	for p := range x.view.Partitions() {
		batch, ok := splittable(p.Records())
		if !ok {
			x.data.AddPartitionOf(p)
			continue
		}
		if out, err = x.flush(out); err != nil { // the request may name p twice
			return out, err
		}
		if out, err = x.appendPieces(out, p, batch); err != nil {
			return out, err
		}
	}
	return x.flush(out)
}

// splittable returns the only batch of a records field, if it needs and allows splitting.
func splittable(field []byte) (records.Batch, bool) {
	if len(field) <= defaultBatchLimit {
		return records.Batch{}, false
	}
	b, err := records.ParseBatch(field)
	return b, err == nil && b.Size() == len(field) && b.Magic() == records.Magic2 && b.Count() > 1 && b.ProducerID() < 0
}

// appendPieces appends a request for each piece of the batch of p. A record above pieceMost is a piece by itself.
func (x *splitter) appendPieces(out []byte, p produce.RequestPartition, batch records.Batch) ([]byte, error) {
	if err := x.reader.OpenChecked(batch); err != nil {
		return out, err
	}
	for more := x.reader.Next(); more; {
		x.builder.Release()
		x.builder.Begin(batch.Header())
		for ; more && x.pieceHasRoom(); more = x.reader.Next() {
			r := x.reader.Record()
			x.headers = r.Headers().AppendTo(x.headers[:0])
			x.builder.Append(r.Timestamp(), r.Key(), r.Value(), x.headers...)
		}
		piece, err := x.builder.Finish()
		if err != nil {
			return out, err
		}
		x.data.AddPartitionOf(p).Records = piece
		if out, err = x.flush(out); err != nil {
			return out, err
		}
	}
	return out, nil
}

// pieceHasRoom reports whether the reader's record belongs in the builder's batch.
func (x *splitter) pieceHasRoom() bool {
	return x.builder.Count() == 0 || x.builder.RecordsSize()+len(x.reader.Record().Bytes()) <= pieceMost
}

// flush appends a request with the partitions in x.data, if there are any, and empties it.
func (x *splitter) flush(out []byte) ([]byte, error) {
	if len(x.data.Topics) == 0 {
		return out, nil
	}
	defer x.data.Reset()
	x.data.Acks, x.data.TimeoutMs, x.data.TransactionalID = 0, x.view.TimeoutMs(), x.view.TransactionalID()
	return fastcodec.AppendRequest(out, &x.header, &x.data)
}
