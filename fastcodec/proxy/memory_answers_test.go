// The memory of the responses that Handlers make.

package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// fetchAnswer returns a response whose records are size copies of a byte.
func fetchAnswer(size int, fill byte) *fetch.ResponseData {
	d := fetch.NewResponseData()
	d.AddPartition([]byte("t"), fastcodec.UUID{}, 0).Records = bytes.Repeat([]byte{fill}, size)
	return &d
}

func fetchRequest(t testing.TB, correlation int32) []byte {
	d := fetch.NewRequestData()
	d.AddPartition([]byte("t"), fastcodec.UUID{}, 0)
	frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Fetch, Version: 12, CorrelationID: correlation}, &d)
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func responseFrame(t testing.TB, version int16, correlation int32, m fastcodec.Appender) []byte {
	frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: m.APIKey(), Version: version, CorrelationID: correlation}, m)
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func onResponse(key fastcodec.APIKey, f func(*Response)) *Handler {
	h := new(Handler)
	h.HandleResponse(key, f)
	return h
}

// answerTo returns the session's own answer to a request.
func answerTo(s *Session, request []byte) []byte {
	s.fromClient(request)
	answer := s.takeAnswers()
	s.fromClient(request) // removes it from the input
	return answer
}

func TestSteadyAnswersAllocateNothing(t *testing.T) {
	if testenv.Race || life.Poisons {
		t.Skip("this build doesn't reuse all buffers")
	}
	produced := produce.NewResponseData()
	produced.AddPartition([]byte("t"), fastcodec.UUID{}, 0)
	for i, c := range []struct {
		asked  []byte
		answer fastcodec.Appender
	}{
		{request(fastcodec.Produce, 8, 1, "me", produceBody(8, 1, "null")...), &produced},
		{fetchRequest(t, 1), fetchAnswer(0, 0)},
		{fetchRequest(t, 1), fetchAnswer(5000, 1)},
		{fetchRequest(t, 1), fetchAnswer(1<<20, 2)},
		{fetchRequest(t, 1), fetchAnswer(6<<20, 3)},
	} {
		key, version, _, _, _ := fastcodec.PeekRequest(c.asked[fastcodec.SizePrefix:])
		answers := handle(key, func(r *Request) { r.Answer(c.answer) })
		chains := map[string]*Handler{"alone": answers, "watched": Chain(onResponse(key, func(*Response) {}), answers)}
		for name, h := range chains {
			s, want := newWire(newProxy(t, Options{Handler: h}), nil).s, responseFrame(t, version, 1, c.answer)
			n := testenv.Allocations(10, func() {
				equal(t, name, answerTo(s, c.asked), want)
			})
			if n > 0 {
				t.Errorf("answer %d, %s: %d allocations", i, name, n)
			}
		}
	}
}

func BenchmarkHandlersAnswer(b *testing.B) {
	for _, size := range []int{100, 1 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			asked, answer := fetchRequest(b, 1), fetchAnswer(size, 1)
			s := newWire(newProxy(b, Options{Handler: handle(fastcodec.Fetch, func(r *Request) { r.Answer(answer) })}), nil).s
			b.ReportAllocs()
			for b.Loop() {
				answerTo(s, asked)
			}
		})
	}
}

// Another connection uses the pools while one answer is being written, and a second is paused.
func TestAnswersKeepTheirBytesUntilTheyAreWritten(t *testing.T) {
	for _, size := range []int{10, 3000, 100 << 10, 3 << 20} {
		var fill byte
		var resume func()
		pauses := onResponse(fastcodec.Fetch, func(r *Response) {
			if fill == 2 {
				resume = r.Hold()
			}
		})
		p := newProxy(t, Options{Handler: Chain(pauses, handle(fastcodec.Fetch, func(r *Request) {
			fill++
			r.Answer(fetchAnswer(size, fill))
		}))})
		slow, paused, quick := newWire(p, nil), newWire(p, nil), newWire(p, nil)
		slow.s.fromClient(fetchRequest(t, 1))
		unwritten := slow.s.takeAnswers()
		paused.fromClient(fetchRequest(t, 2))
		for range 5 {
			quick.fromClient(fetchRequest(t, 3))
		}
		resume()
		paused.pump()
		equal(t, "the answer that is being written", unwritten, responseFrame(t, 12, 1, fetchAnswer(size, 1)))
		equal(t, "the paused answer", paused.toClient, responseFrame(t, 12, 2, fetchAnswer(size, 2)))
	}
}

// Answers wait behind the broker's response, and are then sent together. Their memory counts, and not only their bytes.
func TestWaitingAnswersAreBoundedAndKeepTheirOrder(t *testing.T) {
	for _, size := range []int{0, 600, 70 << 10} {
		calls := 0
		w := newWire(newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
			calls++
			r.Answer(new(fastcodec.Raw(bytes.Repeat([]byte{byte(calls)}, size))))
		})}), nil)
		asked, want := request(fastcodec.Heartbeat, 0, 0, "me", 0), response(0, beaten...)
		count := 2 * answersMost / max(size, 512)
		for i := 1; i <= count; i++ {
			asked = append(asked, request(fastcodec.Produce, 8, int32(i), "me", produceBody(8, 1, "null")...)...)
			want = append(want, response(int32(i), bytes.Repeat([]byte{byte(i)}, size)...)...)
		}
		w.fromClient(asked)
		memory := 0
		for q := w.s.inflight; q.len() > 0; q.pop() {
			if answer := q.front().answer; answer != nil {
				memory += cap(answer.B)
			}
		}
		if memory == 0 || memory > answersMost+2*size+512 {
			t.Errorf("%d answers of %d bytes wait in %d bytes", calls, size, memory)
		}
		w.fromBroker(response(0, beaten...))
		equal(t, "to the client", w.toClient, want)
	}
}

func TestCloseAfterAHoldOfAnAnswerIsFinal(t *testing.T) {
	var resume func()
	calls, full := 0, errors.New("the disk is full")
	commits := onResponse(fastcodec.Fetch, func(r *Response) {
		calls++
		if calls == 1 {
			resume = r.Hold()
		} else {
			r.Close(full)
		}
	})
	w := newWire(newProxy(t, Options{Handler: Chain(commits, handle(fastcodec.Fetch, func(r *Request) { r.Answer(fetchAnswer(10, 1)) }))}), nil)
	w.fromClient(join(fetchRequest(t, 1), fetchRequest(t, 2)))
	resume()
	w.pump()
	if !errors.Is(w.err, full) || calls != 2 || len(w.toClient) > 0 {
		t.Errorf("%d calls, %d bytes for the client, and the error %v", calls, len(w.toClient), w.err)
	}
}
