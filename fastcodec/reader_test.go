package fastcodec

import (
	"bytes"
	"errors"
	"io"
	"math"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/iotest"
)

func TestFrameStartsInASpareBufferOnlyOfASizeThatTheStreamDelivered(t *testing.T) {
	const delivered, claimed = 1 << 16, 1 << 18
	whole := AppendBytes(nil, make([]byte, delivered-SizePrefix))
	cut := append(AppendInt32Length(nil, claimed), make([]byte, 5000)...)
	for _, c := range []struct {
		name         string
		spare, reset bool
		want         int
	}{
		{"spare buffers", true, false, delivered},
		{"no spare buffers", false, false, 8192},
		{"another stream", true, true, 8192},
	} {
		r := NewReader(io.MultiReader(bytes.NewReader(whole), bytes.NewReader(cut)), Limits{})
		if _, err := r.Next(); err != nil {
			t.Fatal(err)
		}
		if c.reset {
			r.Reset(bytes.NewReader(cut))
		}
		for _, size := range []int{delivered, claimed} {
			// A sync.Pool may drop or hide what is put, so a new one stands in for each.
			pool := &bufferPools[sizeClass(size)-minClass]
			*pool = sync.Pool{}
			if c.spare {
				pool.New = func() any { return &buffer{b: make([]byte, 0, size)} }
			}
			t.Cleanup(func() { pool.New = nil })
		}
		if _, err := r.Next(); err != io.ErrUnexpectedEOF || cap(r.buf.b) != c.want {
			t.Errorf("%s: %v with a buffer of %d bytes, want %d", c.name, err, cap(r.buf.b), c.want)
		}
	}
}

// spy notes the size of the buffer in each Read.
type spy struct {
	r     io.Reader
	sizes []int
}

func (s *spy) Read(p []byte) (int, error) {
	s.sizes = append(s.sizes, len(p))
	return s.r.Read(p)
}

// expectFrames reads and releases a frame for each payload.
func expectFrames(t *testing.T, r *Reader, payloads [][]byte) {
	t.Helper()
	for i, want := range payloads {
		f, err := r.Next()
		if err != nil || !bytes.Equal(f.Payload(), want) {
			t.Fatalf("frame %d of %d bytes differs; error %v", i, len(want), err)
		}
		f.Release()
	}
}

func TestQueuedFramesTakeFewReads(t *testing.T) {
	for _, c := range []struct{ size, frames, reads int }{{300, 2000, 30}, {7000, 200, 60}, {32 << 10, 20, 30}} {
		b, payloads := stream(slices.Repeat([]int{c.size}, c.frames)...)
		s := &spy{r: bytes.NewReader(b)}
		r := NewReader(s, Limits{})
		expectFrames(t, r, payloads)
		if len(s.sizes) > c.reads || slices.Max(s.sizes) > 64<<10 {
			t.Errorf("%d frames of %d bytes: reads of %d", c.frames, c.size, s.sizes)
		}
		if r.borrowed != nil {
			t.Errorf("%d frames of %d bytes: the Reader keeps a buffer after the last one", c.frames, c.size)
		}
	}
}

func TestReaderWaitsBetweenFramesInItsOwnBuffer(t *testing.T) {
	b, payloads := stream(slices.Repeat([]int{7000}, 30)...)
	for begun := range SizePrefix {
		r := NewReader(io.MultiReader(bytes.NewReader(append(b, make([]byte, begun)...)), iotest.ErrReader(iotest.ErrTimeout)), Limits{})
		expectFrames(t, r, payloads)
		if _, err := r.Next(); err != iotest.ErrTimeout || r.borrowed != nil {
			t.Errorf("%d bytes of the next size: error %v, keeps a buffer: %v", begun, err, r.borrowed != nil)
		}
	}
}

func TestReaderBorrowsOnlyByWhatHasArrived(t *testing.T) {
	queue, payloads := stream(slices.Repeat([]int{7000}, 30)...)
	claim, _ := stream(32 << 10)
	r := NewReader(nil, Limits{})
	for _, c := range []struct{ arrived, borrowed int }{{4, 0}, {4095, 0}, {4096, 8192}, {8191, 8192}, {8192, 16384}, {32767, 32768}, {32771, 65536}} {
		r.Reset(bytes.NewReader(queue)) // what an earlier stream has delivered doesn't count
		expectFrames(t, r, payloads[:20])
		r.Reset(bytes.NewReader(claim[:c.arrived]))
		if r.borrowed != nil || r.Ready() {
			t.Fatal("Reset keeps what was read ahead")
		}
		if _, err := r.Next(); err != io.ErrUnexpectedEOF {
			t.Fatal(err)
		}
		if got := len(r.ahead()); got != max(c.borrowed, 4096) {
			t.Errorf("a buffer of %d bytes after %d bytes, want %d", got, c.arrived, c.borrowed)
		}
	}
	r.Reset(bytes.NewReader(claim[:4096]))
	r.most = 8191
	if _, err := r.Next(); err != io.ErrUnexpectedEOF || len(r.ahead()) != 8192 {
		t.Errorf("a buffer of %d bytes after at most 8191 at once; error %v", len(r.ahead()), err)
	}
}

// The large frame begins inside a borrowed buffer that holds as many bytes as the frame has.
func TestLargeFrameAfterQueuedOnesIsReadWhole(t *testing.T) {
	b, payloads := stream(32<<10, 32<<10, 40_000)
	cut := 2*SizePrefix + 32<<10 + 40_000
	expectFrames(t, NewReader(io.MultiReader(bytes.NewReader(b[:cut]), bytes.NewReader(b[cut:])), Limits{}), payloads)
}

func TestReady(t *testing.T) {
	for _, c := range []struct {
		name, queued string
		want         bool
		next         error
	}{
		{"nothing", "", false, io.EOF},
		{"a part of a size", "\x00\x00\x00", false, io.ErrUnexpectedEOF},
		{"an empty frame", "\x00\x00\x00\x00", true, nil},
		{"a part of a frame", "\x00\x00\x00\x02a", false, io.ErrUnexpectedEOF},
		{"a frame", "\x00\x00\x00\x02ab", true, nil},
		{"a frame and more", "\x00\x00\x00\x02abc", true, nil},
		{"a part that looks like a frame", "\x00\x00\x00\x05\x00\x00\x00\x00", false, io.ErrUnexpectedEOF},
		{"a frame at the limit", "\x00\x00\x00\x05abcde", true, nil},
		{"a frame above the limit", "\x00\x00\x00\x06abcdef", false, ErrFrameSize},
		{"a negative size", "\xff\xff\xff\xffabc", false, ErrFrameSize},
	} {
		s := &spy{r: bytes.NewReader([]byte("\x00\x00\x00\x01x" + c.queued))}
		r := NewReader(s, Limits{Frame: 5})
		if r.Ready() {
			t.Errorf("%s: ready before the first read", c.name)
		}
		expectFrames(t, r, [][]byte{[]byte("x")})
		if got := r.Ready(); got != c.want || len(s.sizes) != 1 {
			t.Errorf("%s: Ready is %v after %d reads", c.name, got, len(s.sizes))
		}
		if _, err := r.Next(); !errors.Is(err, c.next) || c.want && len(s.sizes) != 1 || r.Ready() {
			t.Errorf("%s: Next returns %v after %d reads, and Ready is then %v", c.name, err, len(s.sizes), r.Ready())
		}
	}
}

// Each frame arrives alone or with the start of the next, and is kept while the later ones are read.
func TestFramesThatWereReadAheadOwnBuffersOfTheirSize(t *testing.T) {
	sizes := []int{16_000, 16_000, 8192, 8189, 8188, 8187, 30_000, 16_384, 16_380, 16_379, 5000, 20_000, 10}
	b, payloads := stream(sizes...)
	for _, more := range []int{0, 1, 14} {
		var pieces []io.Reader
		start, end := 0, more
		for _, size := range sizes {
			end = min(end+SizePrefix+size, len(b))
			pieces, start = append(pieces, bytes.NewReader(b[start:end])), end
		}
		r := NewReader(io.MultiReader(pieces...), Limits{})
		var frames []Frame
		for range sizes {
			f, err := r.Next()
			if err != nil {
				t.Fatal(err)
			}
			frames = append(frames, f)
		}
		for i, f := range frames {
			if !bytes.Equal(f.Payload(), payloads[i]) || cap(f.buf.b) > max(2*(SizePrefix+sizes[i]), 64) {
				t.Errorf("with %d more bytes: frame %d differs, or has a buffer of %d for %d bytes", more, i, cap(f.buf.b), sizes[i])
			}
			f.Release()
		}
	}
}

// The prefix moves a payload of 2^n-3 to 2^n bytes into the next size of buffer.
func TestReaderKeepsItsBoundsAroundPowersOfTwo(t *testing.T) {
	var sizes []int
	for _, power := range []int{64, 4096, 8192, 32 << 10, 64 << 10, 1 << 20} {
		for size := power - SizePrefix - 1; size <= power+1; size++ {
			sizes = append(sizes, size)
		}
	}
	for _, size := range sizes {
		for _, piece := range []int{1021, 4096, math.MaxInt} {
			checkBounds(t, piece, size, 10, size, 2*size)
		}
	}
}

// checkBounds reads payloads of the given sizes in pieces. It checks the promises of Reader and
// Next about memory before each read, and after each frame.
func checkBounds(t *testing.T, piece int, sizes ...int) {
	t.Helper()
	b, _ := stream(sizes...)
	var start, arrived, largest, backlog int // start is that of the frame that is being read
	checkFrame := func(buf *buffer, received int) {
		if buf != nil && cap(buf.b) > max(64, 2*received, 2*largest) {
			t.Fatalf("payloads of %d: a buffer of %d for %d bytes, after frames of up to %d", sizes, cap(buf.b), received, largest)
		}
	}
	r := NewReader(nil, Limits{})
	r.Reset(readFunc(func(p []byte) (int, error) {
		checkFrame(r.buf, arrived-start)
		if r.borrowed != nil && (arrived-start < SizePrefix || cap(r.borrowed.b) > min(64<<10, 2*backlog)) {
			t.Fatalf("payloads of %d: borrows %d at byte %d, after a backlog of %d", sizes, cap(r.borrowed.b), arrived, backlog)
		}
		n := copy(p[:min(len(p), piece)], b[arrived:])
		arrived += n
		if r.buf == nil {
			backlog = max(backlog, arrived-start)
		}
		return n, nil
	}))
	for _, size := range sizes {
		f, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		whole := SizePrefix + size
		checkFrame(f.buf, whole)
		f.Release()
		start, largest = start+whole, max(largest, whole)
	}
}

func TestBytesIsTheFrameAroundThePayload(t *testing.T) {
	sizes := []int{0, 1, 60, 61, 4092, 4093, 8188, 8192, 16_000, 16_000, 32 << 10, 32<<10 + 1, 100_000, 0}
	b, _ := stream(sizes...)
	for name, arrive := range readers {
		r, rest := NewReader(arrive(b), Limits{Frame: 100_000}), b
		for _, size := range sizes {
			f, err := r.Next()
			if err != nil {
				t.Fatalf("%s: payload of %d: %v", name, size, err)
			}
			whole, payload := f.Bytes(), f.Payload()
			if !bytes.Equal(whole, rest[:SizePrefix+size]) || cap(whole) != len(whole) {
				t.Fatalf("%s: payload of %d: Bytes has length %d and capacity %d, and begins with %.8x", name, size, len(whole), cap(whole), whole)
			}
			if payload == nil || len(payload) != size || cap(payload) != size || size > 0 && &payload[0] != &whole[SizePrefix] {
				t.Fatalf("%s: payload of %d: Payload isn't the end of Bytes", name, size)
			}
			f.Release()
			rest = rest[len(whole):]
		}
	}
}

func TestReaderRefusesAFrameThatFitsNoSlice(t *testing.T) {
	for _, limit := range []int{-1, math.MaxInt32} {
		for size := int64(math.MaxInt32 - SizePrefix); size <= math.MaxInt32; size++ {
			want := io.ErrUnexpectedEOF
			if size+SizePrefix > math.MaxInt {
				want = ErrFrameSize
			}
			b := append(AppendInt32Length(nil, int(size)), make([]byte, 10_000)...)
			r := NewReader(bytes.NewReader(b), Limits{Frame: limit})
			for range 2 {
				if _, err := r.Next(); !errors.Is(err, want) || r.Ready() {
					t.Errorf("size %#x, limit %d: got %v, want %v", size, limit, err, want)
				}
			}
		}
	}
}

func TestHeadersOfFramesShareNoCacheLine(t *testing.T) {
	lines := map[uintptr]*buffer{}
	for range 100 {
		b := newBuffer(1)
		line := reflect.ValueOf(b).Pointer() / 64
		if lines[line] != nil {
			t.Fatalf("the headers at %p and %p share a cache line", b, lines[line])
		}
		lines[line] = b
	}
}
