package transactionstate_test

import (
	"runtime"
	"testing"
	"weak"

	"github.com/kafkawire/kafkawire/fastcodec/api/transactionstate"
	"github.com/kafkawire/kafkawire/fastcodec/internal/encode"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestResetForgetsTheRecordAndKeepsTheIndex(t *testing.T) {
	key, value := ongoing()
	frame := append(append(make([]byte, 0, 4096), key...), value...)
	alive := weak.Make(&frame[0])
	r := new(transactionstate.Record)
	if err := r.Parse(frame[:len(key)], frame[len(key):]); err != nil {
		t.Fatal(err)
	}
	r.Reset()
	runtime.GC()
	if alive.Value() != nil || r.Type() != transactionstate.TypeUnknown {
		t.Errorf("frame at %p, type %v; want neither", alive.Value(), r.Type())
	}

	var err error
	n := testenv.Allocations(10, func() {
		r.Reset()
		err = r.Parse(key, value)
	})
	if n > 0 && !encode.Debug || err != nil {
		t.Errorf("%d allocations, %v", n, err)
	}
}
