package main

// The jobs of the manual, on messages that vary. Both sides reuse their structs and
// keep one buffer. kmsg reads with UnsafeReadFrom, which copies no strings.

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/examples/embedding"
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

// A handler does a job for one exchange.
type handler func(*exchange)

var embeddingJobs = []struct {
	name     string
	large    bool // about 1 MB per exchange, written to a socket
	handlers func(*output) (ours, theirs handler)
}{
	{"split", false, splitProduceJob},
	{"merge", false, mergeProduceJob},
	{"change", false, changeFetch},
	{"large merge", true, mergeFetchJob},
	{"large change", true, changeProduce},
	{"serve", true, serveFetch},
}

func TestEmbeddingJobsWriteTheBytesOfKmsg(t *testing.T) {
	all := newExchanges(100, 200)
	for _, job := range embeddingJobs {
		t.Run(job.name, func(t *testing.T) {
			var out output
			ours, theirs := job.handlers(&out)
			sameFrames(t, all, &out, ours, theirs)
		})
	}
}

// sameFrames checks that both handlers write the same bytes, and returns their number.
func sameFrames(t testing.TB, all []exchange, out *output, ours, theirs handler) (size int) {
	var both bytes.Buffer
	out.to = &both
	for i := range all {
		both.Reset()
		ours(&all[i])
		n := both.Len()
		theirs(&all[i])
		if n == 0 || !bytes.Equal(both.Bytes()[:n], both.Bytes()[n:]) {
			t.Fatalf("exchange %d is written differently", i)
		}
		size += n
	}
	return size
}

// drainedSocket returns a connection on loopback whose peer reads everything.
func drainedSocket(t testing.TB) net.Conn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	must(err)
	t.Cleanup(func() { c.Close() })
	peer, err := l.Accept()
	must(err)
	go func() {
		defer peer.Close()
		for buf := make([]byte, 256<<10); ; {
			if _, err := peer.Read(buf); err != nil {
				return
			}
		}
	}()
	return c
}

// output writes the frames of both codecs.
type output struct {
	to  io.Writer
	buf []byte
}

var proxyID, proxyFormatter = []byte("proxy"), kmsg.NewRequestFormatter(kmsg.FormatterClientID("proxy"))

func (o *output) send(frame []byte, err error) {
	must(err)
	n, err := o.to.Write(frame)
	must(err)
	o.buf, sink = frame[:0], sink+uint64(n)
}

func (o *output) ask(d fastcodec.Appender) {
	o.send(fastcodec.AppendRequest(o.buf, &fastcodec.RequestHeaderData{Key: d.APIKey(), Version: exchangeVersion, ClientID: proxyID}, d))
}

func (o *output) answer(d fastcodec.Appender) {
	o.send(fastcodec.AppendResponse(o.buf, &fastcodec.ResponseHeaderData{Key: d.APIKey(), Version: exchangeVersion}, d))
}

func (o *output) askKmsg(r kmsg.Request) { o.send(proxyFormatter.AppendRequest(o.buf, r, 0), nil) }

func (o *output) answerKmsg(r kmsg.Response) { o.send(appendKmsgResponse(o.buf, 0, r), nil) }

// lengthen adds an element to a slice. The element keeps its old value, and so its arrays.
func lengthen[T any](s *[]T) *T {
	*s = slices.Grow(*s, 1)[:len(*s)+1]
	return &(*s)[len(*s)-1]
}

func splitProduceJob(out *output) (ours, theirs handler) {
	var req produce.Request
	var parts [brokerCount]produce.RequestData
	ours = func(x *exchange) {
		must(req.Parse(x.produce, exchangeVersion))
		splitProduce(parts[:], &req, func(_ []byte, _ fastcodec.UUID, p int32) int { return leaderOf(p) })
		for b := range parts {
			out.ask(&parts[b])
		}
	}
	in, k := kmsg.ProduceRequest{Version: exchangeVersion}, [brokerCount]kmsg.ProduceRequest{}
	return ours, func(x *exchange) {
		must(in.UnsafeReadFrom(x.produce))
		for b := range k {
			k[b], k[b].Topics = in, k[b].Topics[:0]
		}
		for _, t := range in.Topics {
			for _, p := range t.Partitions {
				d := &k[leaderOf(p.Partition)]
				if n := len(d.Topics); n == 0 || d.Topics[n-1].Topic != t.Topic {
					to := lengthen(&d.Topics)
					to.Topic, to.TopicID, to.Partitions = t.Topic, t.TopicID, to.Partitions[:0]
				}
				to := &d.Topics[len(d.Topics)-1]
				to.Partitions = append(to.Partitions, p)
			}
		}
		for b := range k {
			out.askKmsg(&k[b])
		}
	}
}

func mergeProduceJob(out *output) (ours, theirs handler) {
	var resp produce.Response
	var merged produce.ResponseData
	ours = func(x *exchange) {
		merged.Reset()
		for _, body := range x.produced {
			must(resp.Parse(body, exchangeVersion))
			mergeProduce(&merged, &resp)
		}
		out.answer(&merged)
	}
	in, k := kmsg.ProduceResponse{Version: exchangeVersion}, kmsg.ProduceResponse{Version: exchangeVersion}
	return ours, func(x *exchange) {
		k.Topics = k.Topics[:0]
		for _, body := range x.produced {
			must(in.UnsafeReadFrom(body))
			for _, t := range in.Topics {
				i := slices.IndexFunc(k.Topics, func(have kmsg.ProduceResponseTopic) bool { return have.Topic == t.Topic })
				if i < 0 {
					to := lengthen(&k.Topics)
					i, to.Topic, to.Partitions = len(k.Topics)-1, t.Topic, to.Partitions[:0]
				}
				for j := range t.Partitions {
					hint := &t.Partitions[j].CurrentLeader
					hint.LeaderID, hint.LeaderEpoch = -1, -1
				}
				k.Topics[i].Partitions = append(k.Topics[i].Partitions, t.Partitions...)
			}
		}
		out.answerKmsg(&k)
	}
}

func mergeFetchJob(out *output) (ours, theirs handler) {
	var resp fetch.Response
	var merged fetch.ResponseData
	ours = func(x *exchange) {
		merged.Reset()
		size := 0
		for _, body := range x.fetched {
			must(resp.Parse(body, exchangeVersion))
			size = mergeFetch(&merged, &resp, size, 50<<20)
		}
		out.answer(&merged)
	}
	in, k := kmsg.FetchResponse{Version: exchangeVersion}, kmsg.FetchResponse{Version: exchangeVersion}
	return ours, func(x *exchange) {
		k.Topics = k.Topics[:0]
		for _, body := range x.fetched {
			must(in.UnsafeReadFrom(body))
			for _, t := range in.Topics {
				i := slices.IndexFunc(k.Topics, func(have kmsg.FetchResponseTopic) bool { return have.Topic == t.Topic })
				if i < 0 {
					to := lengthen(&k.Topics)
					i, to.Topic, to.Partitions = len(k.Topics)-1, t.Topic, to.Partitions[:0]
				}
				k.Topics[i].Partitions = append(k.Topics[i].Partitions, t.Partitions...)
			}
		}
		out.answerKmsg(&k)
	}
}

func changeFetch(out *output) (ours, theirs handler) {
	var req fetch.Request
	var d fetch.RequestData
	ours = func(x *exchange) {
		must(req.Parse(x.fetch, exchangeVersion))
		req.BorrowTo(&d)
		d.MaxWaitMs = 100
		for _, t := range d.Topics {
			for i := range t.Partitions {
				t.Partitions[i].CurrentLeaderEpoch = 7
			}
		}
		out.ask(&d)
	}
	k := kmsg.FetchRequest{Version: exchangeVersion}
	return ours, func(x *exchange) {
		must(k.UnsafeReadFrom(x.fetch))
		k.MaxWaitMillis = 100
		for _, t := range k.Topics {
			for i := range t.Partitions {
				t.Partitions[i].CurrentLeaderEpoch = 7
			}
		}
		out.askKmsg(&k)
	}
}

func changeProduce(out *output) (ours, theirs handler) {
	var req produce.Request
	var d produce.RequestData
	ours = func(x *exchange) {
		must(req.Parse(x.produce, exchangeVersion))
		embedding.RequireAllAcks(&d, &req)
		out.ask(&d)
	}
	k := kmsg.ProduceRequest{Version: exchangeVersion}
	return ours, func(x *exchange) {
		must(k.UnsafeReadFrom(x.produce))
		k.Acks = -1
		out.askKmsg(&k)
	}
}

func serveFetch(out *output) (ours, theirs handler) {
	const end = 1000
	var req fetch.Request
	var resp fetch.ResponseData
	var buf []byte
	ours = func(x *exchange) {
		must(req.Parse(x.fetch, exchangeVersion))
		buf = embedding.ServeFetch(&resp, &req, func(p fetch.RequestPartition) ([][]byte, int64, fastcodec.ErrorCode) {
			return x.stored[p.FetchOffset()], end, fastcodec.CodeNone
		}, buf)
		out.answer(&resp)
	}
	in, k := kmsg.FetchRequest{Version: exchangeVersion}, kmsg.FetchResponse{Version: exchangeVersion}
	var joined []byte
	return ours, func(x *exchange) {
		must(in.UnsafeReadFrom(x.fetch))
		k.Topics, joined = k.Topics[:0], joined[:0]
		for _, t := range in.Topics {
			to := lengthen(&k.Topics)
			to.Topic, to.Partitions = t.Topic, to.Partitions[:0]
			for _, asked := range t.Partitions {
				p, start := lengthen(&to.Partitions), len(joined)
				for _, batch := range x.stored[asked.FetchOffset] {
					joined = append(joined, batch...)
				}
				p.Default()
				p.Partition, p.HighWatermark, p.LastStableOffset, p.RecordBatches = asked.Partition, end, end, joined[start:]
				p.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
			}
		}
		out.answerKmsg(&k)
	}
}
