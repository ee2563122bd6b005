// Package lifetest tests what programs see with the build tag kafkawiredebug: ordinary mistakes
// panic or show poison, and correct programs run as they do without it.
package lifetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
)

// The outcomes of a mistake.
const (
	poison          = "poison"
	released        = "kafkawire: read after release: the frame that this message was parsed from was released"
	releasedHeaders = "kafkawire: read after release: the buffer that these headers lie in was released"
	returned        = "kafkawire: read after release: a frame of the proxy is valid only until the function that got it returns"
	staleElement    = "kafkawire: element, array or iterator used after its view's next Parse, Do or Reset"
	staleRecord     = "kafkawire: Record or Edit used after the record function that got it has returned"
	staleRequest    = "proxy: Request used after its Handler returned"
	staleResponse   = "proxy: Response used after its Handler returned"
)

func needDebug(t *testing.T) {
	if !life.Debug {
		t.Skip("found with the build tag kafkawiredebug only")
	}
}

// outcome returns the text of read's panic, or poison, or else the value that read returns.
func outcome(read func() any) (result string) {
	defer func() {
		if p := recover(); p != nil {
			result = fmt.Sprint(p)
		}
	}()
	switch value := read().(type) {
	case []byte:
		if len(value) > 0 && string(value) == strings.Repeat("\xdb", len(value)) {
			return poison
		}
		return fmt.Sprintf("the bytes %q", value)
	case int32:
		if uint32(value) == 0xdbdbdbdb {
			return poison
		}
		return fmt.Sprint("the number ", value)
	default:
		return fmt.Sprint("the value ", value)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
