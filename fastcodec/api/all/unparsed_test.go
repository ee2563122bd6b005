package all_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

func TestPanicOfAnUnparsedViewNamesTheCauseInDebugBuilds(t *testing.T) {
	if !life.Debug {
		t.Skip("named with the build tag kafkawiredebug only")
	}
	counts := map[string]int{}
	for _, m := range everyLayout(t) {
		v := m.Naive.Full()
		body := m.Naive.Write(&v, nil)
		unused, wasReset, failed := m.New().View, m.New().View, m.New().View
		mustParse(t, wasReset, body, m.Version)
		reset(wasReset)
		mustParse(t, failed, body, m.Version)
		if failed.Parse(body[:len(body)/2], m.Version) == nil {
			continue // a message without fields
		}
		for state, view := range map[string]reflect.Value{
			"never parsed": reflect.ValueOf(unused),
			"Reset":        reflect.ValueOf(wasReset),
			"Parse failed": reflect.ValueOf(failed),
		} {
			eachPanic(view, func(method, text string) {
				counts[state]++
				if !strings.Contains(text, state) {
					t.Errorf("%v, %s: %s panics with %q", m, state, method, text)
				}
			})
		}
	}
	if len(counts) != 3 {
		t.Errorf("panics by state: %v", counts)
	}
}

// eachPanic calls the accessors of a view, of its structs and of the first element of each array,
// and reports their panics. outer has the types of the enclosing views, to which some accessors lead back.
func eachPanic(view reflect.Value, report func(method, text string), outer ...reflect.Type) {
	if slices.Contains(outer, view.Type()) {
		return
	}
	call := func(name string, args ...reflect.Value) {
		defer func() {
			if p := recover(); p != nil {
				report(view.Type().String()+"."+name, fmt.Sprint(p))
			}
		}()
		if result := invoke(view, name, args...)[0]; result.Kind() == reflect.Struct {
			eachPanic(result, report, append(outer, view.Type())...)
		}
	}
	for m := range view.Type().Methods() {
		switch {
		case m.Type.NumIn() == 1 && m.Type.NumOut() == 1:
			call(m.Name)
		case m.Name == "At" && invoke(view, "Len")[0].Int() > 0:
			call(m.Name, reflect.ValueOf(0))
		}
	}
}
