package all_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// keptCall is a call of an accessor or iterator, with the result that it had while its parse lasted.
type keptCall struct {
	name   string
	call   func() string
	result string
}

// keepCalls returns the calls of all that a view returns: its structs, its arrays and their
// first elements. outer has the types of the enclosing views, to which some accessors lead back.
func keepCalls(view reflect.Value, outer ...reflect.Type) (calls []keptCall) {
	if slices.Contains(outer, view.Type()) {
		return nil
	}
	for m := range view.Type().Methods() {
		var args []reflect.Value
		if m.Name == "At" && invoke(view, "Len")[0].Int() > 0 {
			args = append(args, reflect.ValueOf(0))
		} else if m.Type.NumIn() != 1 || m.Type.NumOut() != 1 {
			continue
		}
		result := invoke(view, m.Name, args...)[0]
		kept := keptCall{name: view.Type().String() + "." + m.Name}
		switch {
		case result.Kind() == reflect.Func:
			kept.call = func() string {
				for first := range result.Seq() {
					return fmt.Sprint(first)
				}
				return "nothing"
			}
			if result.Type().In(0).NumIn() == 1 { // not that of tags
				calls = append(calls, kept)
			}
		case len(outer) > 0: // the view itself shows the next message
			kept.call = func() string { return fmt.Sprint(invoke(view, m.Name, args...)[0]) }
			calls = append(calls, kept)
		}
		if result.Kind() == reflect.Struct {
			calls = append(calls, keepCalls(result, append(outer, view.Type())...)...)
		}
	}
	return calls
}

// resultOrPanic returns the result of call, or the text of its panic.
func resultOrPanic(call func() string) (text string) {
	defer func() {
		if p := recover(); p != nil {
			text = fmt.Sprint(p)
		}
	}()
	return call()
}

// Some calls, such as Len, need nothing of the view, and may keep their result.
func TestNoElementShowsTheNextMessageInDebugBuilds(t *testing.T) {
	if !life.Debug {
		t.Skip("found with the build tag kafkawiredebug only")
	}
	panics := 0
	for _, m := range everyLayout(t) {
		view := m.New().View
		full := m.Naive.Full()
		mustParse(t, view, m.Naive.Write(&full, nil), m.Version)
		calls := keepCalls(reflect.ValueOf(view))
		for i := range calls {
			calls[i].result = calls[i].call()
		}
		other := m.Naive.Random(rand.New(rand.NewPCG(1, 1)), false)
		mustParse(t, view, m.Naive.Write(&other, nil), m.Version)
		for _, c := range calls {
			switch got := resultOrPanic(c.call); {
			case strings.Contains(got, "after its view's next Parse"):
				panics++
			case got != c.result:
				t.Errorf("%v: %s gives %.80s, and gave %.80s", m, c.name, got, c.result)
			}
		}
	}
	if panics < 1000 {
		t.Errorf("only %d calls panic", panics)
	}
}
