package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// FuzzRandomEncoders lets several Encoders write frames, fail, reset and release, while Readers hold
// other buffers of the same pools. After each step, all must have what plain slices have.
func FuzzRandomEncoders(f *testing.F) {
	testenv.FuzzRandom(f, func(t *testing.T, r *rand.Rand) {
		s := &senders{t: t, r: r, scale: testenv.Pick(r, 6, 8, 9, 10, 12, 13, 14, 17)}
		steps := 60
		if r.IntN(150) == 0 { // the pools differ above 4 MiB
			s.scale, steps = 22, 20
		}
		s.all = make([]sender, 1+r.IntN(4))
		for i := range s.all {
			s.all[i].Class = fastcodec.Class(testenv.Pick(r, 0, 0, 1, 2, 3, 255))
		}
		rarely := testenv.Pick(r, 4, 10, 40)
		for range steps {
			s.step(&s.all[r.IntN(len(s.all))], rarely)
			s.compare()
		}
		for i := range s.all {
			s.all[i].Release()
		}
		s.releaseFrames(0)
	})
}

// sender is an Encoder and its model.
type sender struct {
	fastcodec.Encoder
	want []byte
}

// held is a frame that a Reader has returned, and its model.
type held struct {
	fastcodec.Frame
	want []byte
}

type senders struct {
	t      *testing.T
	r      *rand.Rand
	scale  int // bodies have up to about 2^scale bytes
	all    []sender
	frames []held
	dst    []byte
	log    []string
}

func (s *senders) fatalf(format string, args ...any) {
	s.t.Helper()
	s.t.Fatalf("%s\nafter %q", fmt.Sprintf(format, args...), s.log)
}

// step makes one call. One in rarely is Reset, and one is Release.
func (s *senders) step(e *sender, rarely int) {
	switch s.r.IntN(rarely) {
	case 0:
		s.log = append(s.log, "Reset")
		s.receive(e)
		e.Reset()
		e.want = e.want[:0]
		if n := cap(e.Bytes()); n > 64<<10 {
			s.fatalf("Reset keeps %d bytes", n)
		}
	case 1:
		s.log = append(s.log, "Release")
		e.Release()
		e.want = e.want[:0]
		if n := cap(e.Bytes()); n > 0 {
			s.fatalf("Release keeps %d bytes", n)
		}
	default:
		s.write(e)
	}
}

// size returns the size of a body. Many frames end near the end of the buffer, or at a power of two.
func (s *senders) size(e *sender) int {
	used, power := len(e.want), 1<<(s.scale-s.r.IntN(3))
	near := s.r.IntN(testenv.Pick(s.r, 24, 24, 160)) - 4
	size := testenv.Pick(s.r, s.r.IntN(20), s.r.IntN(200), s.r.IntN(power), power-near, power-used-near, cap(e.Bytes())-used-near)
	return min(max(size, 0), 1<<s.scale+4)
}

// write writes a frame with the Encoder, and with the function that appends it to a slice.
func (s *senders) write(e *sender) {
	content := text(s.r, s.size(e))
	var f frame
	if s.r.IntN(8) == 0 {
		f = frame{
			name:     "Frame",
			want:     content,
			encode:   func(e *fastcodec.Encoder) error { return e.Frame(content) },
			appendTo: func(dst []byte) ([]byte, error) { return fastcodec.AppendFrame(dst, content) },
		}
	} else {
		f = randomFrame(s.t, s.r, content)
	}
	if s.r.IntN(4) == 0 {
		f.name += " by Append"
		f.encode = func(e *fastcodec.Encoder) error { return e.Append(f.appendTo) }
	}
	s.log = append(s.log, fmt.Sprint(f.name, " of ", len(f.want)))
	start := len(e.want)
	if len(f.faults) == 0 {
		e.want = append(binary.BigEndian.AppendUint32(e.want, uint32(len(f.want))), f.want...)
	}
	s.checkError(&f, f.encode(&e.Encoder))
	if len(content) > 1000 {
		return
	}
	prefix := text(s.r, s.r.IntN(4))
	room := len(prefix) + testenv.Pick(s.r, s.r.IntN(16), 120+s.r.IntN(16), s.r.IntN(len(f.want)+200))
	s.dst = append(append(s.dst[:0], prefix...), text(s.r, room)...)
	got, err := f.appendTo(s.dst[:len(prefix):room])
	s.checkError(&f, err)
	if want := slices.Concat(prefix, e.want[start:]); !bytes.Equal(got, want) {
		s.fatalf("appended to a capacity of %d:\n%x, want\n%x", room, got, want)
	}
}

func (s *senders) checkError(f *frame, err error) {
	expected := slices.ContainsFunc(f.faults, func(reason error) bool { return errors.Is(err, reason) })
	if !expected && (err != nil || len(f.faults) > 0) {
		s.fatalf("error %v, want one of %v", err, f.faults)
	}
}

// receive reads the frames of an Encoder with a Reader, and holds the last ones.
func (s *senders) receive(e *sender) {
	frames := fastcodec.NewReader(bytes.NewReader(e.Bytes()), fastcodec.Limits{})
	for rest := e.want; len(rest) > 0; {
		end := 4 + int(binary.BigEndian.Uint32(rest))
		frame, err := frames.Next()
		if err != nil {
			s.fatalf("reading the frames: %v", err)
		}
		s.frames = append(s.frames, held{frame, bytes.Clone(rest[4:end])})
		s.releaseFrames(3)
		rest = rest[end:]
	}
	if _, err := frames.Next(); err != io.EOF {
		s.fatalf("after the last frame: %v, want EOF", err)
	}
}

// releaseFrames checks and releases all held frames but the last n.
func (s *senders) releaseFrames(n int) {
	for ; len(s.frames) > n; s.frames = s.frames[1:] {
		if f := s.frames[0]; !bytes.Equal(f.Payload(), f.want) {
			s.fatalf("a Reader's frame of %d bytes has changed", len(f.want))
		}
		s.frames[0].Release()
	}
}

func (s *senders) compare() {
	for i := range s.all {
		if e := &s.all[i]; !bytes.Equal(e.Bytes(), e.want) {
			s.fatalf("Encoder %d has %d bytes, want %d others:\n%.200x\n%.200x", i, len(e.Bytes()), len(e.want), e.Bytes(), e.want)
		}
	}
}
