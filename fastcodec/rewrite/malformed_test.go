package rewrite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/schema"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// everything returns edits that change every entity and every address.
func everything() Edits {
	e := readdressed
	e.Topics, e.Groups, e.Transactions, e.Clusters = renamed, renamed, renamed, renamed
	e.Brokers, e.Producers = IDs{shifted, shifted}, IDs{turned, turned}
	return e
}

// leaf is a part of a message.
type leaf struct {
	kind layout.Kind
	name string
	raw  string
}

type leaves struct {
	body []byte
	list []leaf
}

func (l *leaves) Open(n *layout.Node)  {}
func (l *leaves) Close(n *layout.Node) {}
func (l *leaves) Leaf(n *layout.Node) {
	l.list = append(l.list, leaf{n.Kind, n.Name, string(l.body[n.Offset : n.Offset+n.Size])})
}

// leavesOf returns the parts of a body, and the trailing bytes.
func leavesOf(t testing.TB, m *layout.Message, body []byte) []leaf {
	t.Helper()
	l := leaves{body: body}
	end, err := m.Walk(body, &l)
	if err != nil {
		t.Fatalf("%s v%d: %v\n%x", m.Name(), m.Version(), err, body)
	}
	return append(l.list, leaf{name: "trailing", raw: string(body[end:])})
}

// editable returns the fields of all messages that contain an entity or an address.
func editable(t testing.TB) map[string]bool {
	fields := map[string]bool{}
	for _, row := range rows(t, "entities.tsv.gz") {
		steps := strings.Split(strings.TrimSuffix(row["path"], "[]"), ".")
		fields[row["message"]+"."+steps[len(steps)-1]] = true
	}
	for _, row := range rows(t, "endpoints.tsv.gz") {
		fields[row["message"]+"."+row["host_field"]] = true
		fields[row["message"]+"."+row["port_field"]] = true
	}
	return fields
}

// sameElsewhere checks that only editable fields changed, and the sizes of tagged fields
// that contain them.
func sameElsewhere(t testing.TB, m *layout.Message, was, is []byte, fields map[string]bool) {
	t.Helper()
	a, b := leavesOf(t, m, was), leavesOf(t, m, is)
	if len(a) != len(b) {
		t.Fatalf("%s v%d: %d parts, were %d", m.Name(), m.Version(), len(b), len(a))
	}
	for i := range a {
		switch {
		case a[i] == b[i]:
		case a[i].kind != b[i].kind || a[i].name != b[i].name:
			t.Fatalf("%s v%d: part %d is %v, was %v", m.Name(), m.Version(), i, b[i], a[i])
		case a[i].kind != layout.TagSize && a[i].name != "ClusterId" && !fields[m.Name()+"."+a[i].name]:
			t.Fatalf("%s v%d: %s is %x, was %x", m.Name(), m.Version(), a[i].name, b[i].raw, a[i].raw)
		}
	}
}

// odd encodes a value in legal ways that no writer uses: with overlong varints, tagged
// fields in any order, and trailing bytes.
func odd(s *conform.Struct, v *conform.Value, r *rand.Rand) []byte {
	r.Shuffle(len(v.Tags), func(i, j int) { v.Tags[i], v.Tags[j] = v.Tags[j], v.Tags[i] })
	body := s.Write(v, func(_ int, site *conform.Site) ([]byte, bool) {
		if !site.Varint() || r.IntN(2) == 0 {
			return nil, false
		}
		n := uint64(uint32(site.N)) // a tag number may be negative as an int of 32 bits
		if site.Kind == conform.Length || site.Kind == conform.Count {
			n = uint64(site.N + 1)
		}
		return conform.Padded(n, min(len(conform.Uvarint(n))+1+r.IntN(2), 5)), false
	})
	return append(body, "tail"[:r.IntN(5)]...)
}

// TestOddInput: legal input that no writer would write keeps its bytes, except for what is
// edited.
func TestOddInput(t *testing.T) {
	oneGoroutine(t)
	fields := editable(t)
	edit, identity, forced := compiled(t, everything(), false), compiled(t, same(), false), compiled(t, same(), true)
	random := rand.New(rand.NewPCG(1, 2))
	apis, err := schema.Load()
	if err != nil {
		t.Fatal(err)
	}
	edited := 0
	for _, a := range apis {
		for _, m := range a.Messages {
			for version := m.Valid.Min; a.Key >= 0 && version <= m.Valid.Max; version++ {
				v := &vector{API: fastcodec.APIKey(a.Key), Name: a.Name, Kind: strings.ToLower(strings.TrimPrefix(m.Name, a.Name)), Version: version}
				if v.API == fastcodec.APIVersions && v.Response() {
					continue
				}
				s, err := conform.ParseLayout(m.Layout(version, true))
				if err != nil {
					t.Fatal(err)
				}
				l := messageAt(t, v.API, v.Response(), version)
				head := headOf(v, l.HeaderVersion())
				for range 4 {
					value := s.Random(random, false)
					frame := frameOf(append(bytes.Clone(head), 0), len(head), odd(s, &value, random))
					for _, r := range []*Rewriter{identity, forced} {
						out, changed, err := r.run(frame, v.Response(), contextOf(v, 0))
						if errors.Is(err, ErrRefused) {
							continue
						}
						if err != nil || changed && !bytes.Equal(out, frame) || changed && !r.force {
							t.Fatalf("%v: %v, changed %v\n got %x\nwant %x", v, err, changed, out, frame)
						}
					}
					out, changed, err := edit.run(frame, v.Response(), contextOf(v, 1))
					if err != nil && !errors.Is(err, ErrRefused) {
						t.Fatalf("%v: %v", v, err)
					}
					if changed {
						edited++
						sameElsewhere(t, l, frame[len(head):], out[len(head):], fields)
					}
				}
			}
		}
	}
	if edited < 1500 {
		t.Errorf("%d frames were edited", edited)
	}
}

// headOf returns a frame's size prefix and header.
func headOf(v *vector, headerVersion int16) []byte {
	if v.Response() {
		return append([]byte{0, 0, 0, 0, 0, 0, 0, 7}, make([]byte, headerVersion)...)
	}
	head := []byte{0, 0, 0, 0, byte(v.API >> 8), byte(v.API), byte(v.Version >> 8), byte(v.Version), 0, 0, 0, 7}
	if headerVersion > 0 {
		head = append(head, "\x00\x06client"...)
	}
	if headerVersion > 1 {
		head = append(head, "\x01\x63\x02\xaa\xbb"...) // an unknown tagged field
	}
	return head
}

func TestCutFrameIsRefusedOrHasAllEditsOfTheWholeOne(t *testing.T) {
	oneGoroutine(t)
	edits := everything()
	edits.Versions.Clamp = true
	r := compiled(t, edits, false)
	for _, v := range fullVectors(t) {
		if _, highest, _ := v.API.Versions(); v.Version != highest {
			continue
		}
		whole, changed, refused := r.run(v.Frame, v.Response(), contextOf(&v, 0))
		for n := 4; n < len(v.Frame); n++ {
			out, _, err := r.run(slices.Clip(frameOf(v.Frame, n, nil)), v.Response(), contextOf(&v, 0))
			if err == nil && (refused != nil || changed && !bytes.Equal(out, frameOf(whole, len(whole)-len(v.Frame)+n, nil))) {
				t.Fatalf("%v, cut to %d bytes: got %x", &v, n, out)
			}
		}
	}
}

// TestDamagedInput: damaged bodies that package layout accepts are edited and keep all other
// bytes. The others are refused with its error, unless that is after the last field that
// could be edited.
func TestDamagedInput(t *testing.T) {
	oneGoroutine(t)
	fields := editable(t)
	edit, identity, forced := compiled(t, everything(), false), compiled(t, same(), false), compiled(t, same(), true)
	edited, refused, unread := 0, 0, 0
	verdicts, err := conform.Vectors("verdicts")
	if err != nil {
		t.Fatal(err)
	}
	for i := range verdicts {
		v, body := &verdicts[i], verdicts[i].Body()
		if v.API == fastcodec.APIVersions && v.Response() {
			continue // the version of the body depends on it: see TestVersions
		}
		l := messageAt(t, v.API, v.Response(), v.Version)
		head := headOf(v, l.HeaderVersion())
		frame := frameOf(append(bytes.Clone(head), 0), len(head), body)
		_, want := l.Walk(body, nil)
		dst := append(make([]byte, 0, 16), "kept"...)
		out, changed, err := edit.run(frame, v.Response(), contextOf(v, 1))
		var e, w *fastcodec.Error
		switch {
		case errors.Is(err, ErrRefused):
		case err != nil && !errors.As(err, &e):
			t.Fatalf("%v: %v", v, err)
		case want == nil && err != nil:
			t.Fatalf("%v: %v\n%x", v, err, body)
		case want == nil && changed:
			edited++
			sameElsewhere(t, l, body, out[len(head):], fields)
		case want == nil:
		case err != nil:
			refused++
			if errors.As(want, &w); *e != *w {
				t.Fatalf("%v: %v, want %v", v, err, want)
			}
		default:
			unread++
			errors.As(want, &w)
			if stop := stopOf(t, edit, frame, len(head), v); stop > len(head)+w.Offset+maxTagged(w) {
				t.Fatalf("%v: read up to %d of %d without noticing: %v\n%x", v, stop-len(head), len(body), want, body)
			}
		}
		for _, r := range []*Rewriter{identity, forced} {
			out, changed, err := r.run(frame, v.Response(), contextOf(v, 1))
			if err == nil && changed && !bytes.Equal(out, frame) || changed && !r.force {
				t.Fatalf("%v: changed %v, %v\n got %x\nwant %x", v, changed, err, out, frame)
			}
		}
		if err != nil {
			if out, _, _ := edit.Request(dst, frame, nil); !v.Response() && !bytes.Equal(out, []byte("kept")) {
				t.Fatalf("%v: dst is %q after an error", v, out)
			}
		}
	}
	t.Logf("%d edited, %d refused, %d where the damage is not read", edited, refused, unread)
	if edited < 2000 || refused < 2000 {
		t.Errorf("%d edited, %d refused", edited, refused)
	}
}

// stopOf returns the offset up to which rewriting reads the frame.
func stopOf(t testing.TB, r *Rewriter, frame []byte, at int, v *vector) int {
	t.Helper()
	p, err := r.find(v.API, v.Version, v.Response())
	if err != nil {
		t.Fatal(err)
	}
	if !p.touched {
		return 0
	}
	e := editor{src: frame, rewriter: r, ctx: *contextOf(v, 1), plan: p}
	return e.read(frame, p.program, at, 1)
}

// maxTagged returns how many bytes after the offset of an error can have been read. The
// error of a length or count has the offset of its first byte.
func maxTagged(e *fastcodec.Error) int {
	if e.Path.Len() > 0 {
		return 8
	}
	return 0
}

func (l leaf) String() string { return fmt.Sprintf("%v %s %x", l.kind, l.name, l.raw) }

// TestSizesAtInt32Boundaries: lengths, counts and sizes next to 2^31 and 2^32 are
// refused where they are read, also where int has 32 bits.
func TestSizesAtInt32Boundaries(t *testing.T) {
	edit, forced := compiled(t, everything(), false), compiled(t, same(), true)
	values := []uint32{1 << 30, 1<<31 - 1<<17, 1<<31 - 1, 1 << 31, 1<<32 - 1}
	refused, step := 0, testenv.Scale(8*23, 23)
	for i, v := range vectors(t) {
		if i%step != 0 || v.API == fastcodec.APIVersions && v.Response() {
			continue
		}
		frame := v.Frame
		for _, size := range values {
			wrong := bytes.Clone(frame)
			binary.BigEndian.PutUint32(wrong, size)
			if _, _, err := edit.run(wrong, v.Response(), contextOf(&v, 0)); !errors.Is(err, fastcodec.ErrFrameSize) {
				t.Fatalf("%v: frame of size %d: %v", &v, size, err)
			}
		}
		m, body := messageAt(t, v.API, v.Response(), v.Version), frame[v.BodyAt:]
		var at lengthOffsets
		m.Walk(body, &at)
		for _, off := range at {
			for _, size := range values {
				length := binary.BigEndian.AppendUint32(nil, size)
				if m.Flexible() {
					length = fastcodec.AppendUvarint(nil, size)
				}
				wrong := frameOf(frame, v.BodyAt, append(append(bytes.Clone(body[:off]), length...), body[off+1:]...))
				_, want := m.Check(wrong[v.BodyAt:])
				for _, r := range []*Rewriter{edit, forced} {
					_, _, err := r.run(wrong, v.Response(), contextOf(&v, 0))
					var a, b *fastcodec.Error
					switch {
					case err == nil || errors.Is(err, ErrRefused):
					case !errors.As(err, &a) || !errors.As(want, &b) || *a != *b:
						t.Fatalf("%v: %v, want %v\n%x", &v, err, want, wrong)
					default:
						refused++
					}
				}
			}
		}
	}
	if refused < testenv.Scale(100, 1000) {
		t.Errorf("%d refused", refused)
	}
}

// lengthOffsets collects the offsets of lengths, counts and sizes.
type lengthOffsets []int

func (l *lengthOffsets) Open(n *layout.Node)  {}
func (l *lengthOffsets) Close(n *layout.Node) {}
func (l *lengthOffsets) Leaf(n *layout.Node) {
	if n.Kind == layout.Length || n.Kind == layout.TagSize || layout.String <= n.Kind && n.Kind <= layout.Records {
		*l = append(*l, n.Offset)
	}
}
