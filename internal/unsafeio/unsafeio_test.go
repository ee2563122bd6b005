package unsafeio

import (
	"reflect"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestString(t *testing.T) {
	for _, b := range [][]byte{nil, {}, []byte("name")} {
		if got := String(b); got != string(b) {
			t.Errorf("%q comes out as %q", b, got)
		}
	}
	b := []byte("name")
	s := String(b)
	b[0] = 'N'
	if (s == "name") != Safe {
		t.Errorf("after a write the string is %q", s)
	}
	if n := testenv.Allocations(100, func() { sink = len(String(b)) }); n != 0 && !Safe {
		t.Errorf("%v allocations", n)
	}
}

var sink int

func TestTypeOf(t *testing.T) {
	values := []any{nil, 1, int32(1), new(int), new(int32), "a"}
	others := []any{nil, 2, int32(2), (*int)(nil), new(int32), "b"}
	for i, x := range values {
		for j, y := range others {
			if same := TypeOf(x) == TypeOf(y); same != (i == j) {
				t.Errorf("%T and %T have the same number: %v", x, y, same)
			}
		}
	}
	if TypeOf(nil) != 0 {
		t.Error("nil has a type")
	}
}

func TestSizeOfCountsPadding(t *testing.T) {
	type padded struct {
		_ int32
		_ bool
	}
	if got := SizeOf[padded](); got != 8 {
		t.Errorf("got %d, want 8", got)
	}
}

func TestIsZeroSeesEveryField(t *testing.T) {
	type element struct {
		flag bool
		name []byte
		last int16
	}
	if !IsZero(new(element)) || !IsZero(new(struct{})) {
		t.Error("a new value isn't zero")
	}
	for _, e := range []element{{flag: true}, {name: []byte{}}, {last: 256}} {
		if IsZero(&e) {
			t.Errorf("%+v is zero", e)
		}
	}
}

func TestLenIsThatOfTheSlice(t *testing.T) {
	for _, s := range [][]int32{nil, make([]int32, 0, 4), make([]int32, 3, 7)} {
		if got := Len(reflect.ValueOf(&s).Elem()); got != len(s) {
			t.Errorf("got %d, want %d", got, len(s))
		}
	}
}
