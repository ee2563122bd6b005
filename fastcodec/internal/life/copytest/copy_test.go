// Package copytest tests what happens to copies of the types that hold pooled memory.
package copytest

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumeroffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/arena"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/tap"
)

// vetReports follows the rule of vet's check copylocks.
func vetReports(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for field := range t.Fields() {
		if vetReports(field.Type) {
			return true
		}
	}
	locker := reflect.TypeFor[sync.Locker]()
	return reflect.PointerTo(t).Implements(locker) && !t.Implements(locker)
}

func TestVetReportsCopies(t *testing.T) {
	for typ, want := range map[reflect.Type]bool{
		reflect.TypeFor[fastcodec.Encoder]():         true,
		reflect.TypeFor[fastcodec.Reader]():          true,
		reflect.TypeFor[records.Reader]():            true,
		reflect.TypeFor[records.Builder]():           true,
		reflect.TypeFor[records.MessageSetBuilder](): true,
		reflect.TypeFor[records.Mapper]():            true,
		reflect.TypeFor[tap.Tap]():                   true,
		reflect.TypeFor[arena.Arena]():               true,
		reflect.TypeFor[records.EndTxnMarker]():      true,
		reflect.TypeFor[consumeroffsets.Record]():    true,
		reflect.TypeFor[fastcodec.Frame]():           false,
		reflect.TypeFor[records.Record]():            false,
		reflect.TypeFor[heartbeat.RequestData]():     false,
	} {
		if got := vetReports(typ); got != want {
			t.Errorf("%v: vet reports a copy: %v, want %v", typ, got, want)
		}
	}
}

// copyOf makes the mistake where vet doesn't see it.
func copyOf[T any](original *T) *T {
	c := new(T)
	*c = *original
	return c
}

func TestUnusedValueMayBeCopied(t *testing.T) {
	original := fastcodec.Encoder{Class: fastcodec.Bulk}
	other := copyOf(&original)
	original.Frame([]byte("a"))
	other.Frame([]byte("b"))
	if got := string(original.Bytes()) + string(other.Bytes()); got != "\x00\x00\x00\x01a\x00\x00\x00\x01b" {
		t.Errorf("the frames are %q", got)
	}
	original.Release()
	other.Release()
}

func TestSecondReleasePanics(t *testing.T) {
	if !life.Debug {
		t.Skip("found with the build tag kafkawiredebug only")
	}
	build := func(b *records.Builder) records.Batch {
		h := records.NewBatchHeader()
		h.Attributes = h.Attributes.WithCodec(records.Gzip)
		b.Begin(h)
		b.Append(1, nil, []byte("value"))
		data, _ := b.Finish()
		batch, _ := records.ParseBatch(data)
		return batch
	}
	request, _ := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat}, &heartbeat.RequestData{GroupID: make([]byte, 20_000)})

	// Each function releases a copy, and returns the call that releases the original.
	for name, mistake := range map[string]func() func(){
		"Encoder": func() func() {
			var e fastcodec.Encoder
			e.Frame([]byte("x"))
			copyOf(&e).Release()
			return e.Release
		},
		"Encoder that goes on": func() func() {
			var e fastcodec.Encoder
			e.Frame([]byte("x"))
			copyOf(&e).Release()
			e.Request(&fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat}, &heartbeat.RequestData{GroupID: make([]byte, 20_000)})
			return e.Release
		},
		"Builder": func() func() {
			var b records.Builder
			build(&b)
			copyOf(&b).Release()
			return b.Release
		},
		"records.Reader": func() func() {
			var r records.Reader
			r.OpenBatch(build(new(records.Builder)))
			r.Next()
			copyOf(&r).Release()
			return r.Release
		},
		"fastcodec.Reader": func() func() {
			r := fastcodec.NewReader(bytes.NewReader(request[:10_000]), fastcodec.Limits{})
			r.Next()
			copyOf(r).Reset(nil)
			return func() { r.Reset(nil) }
		},
		"Tap": func() func() {
			var conn tap.Tap
			for range conn.FromClient(request[:10_000]) {
			}
			for range copyOf(&conn).FromClient(request[10_000:]) {
			}
			return func() {
				for range conn.FromClient(request[10_000:]) {
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			release := mistake()
			defer func() {
				if text := fmt.Sprint(recover()); !strings.Contains(text, "released twice") {
					t.Errorf("the panic is %q", text)
				}
			}()
			release()
		})
	}
}
