package view

import (
	"errors"
	"math"
	"strconv"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// begin does what Parse does first in its rare cases, for a message with versions 1 and 2.
func begin(m *Core, body []byte, version int16) error {
	m.Start(body, version)
	return m.Restart("Message", body, version, 1, 2)
}

func TestIndexOfMoreThan4MiBIsDropped(t *testing.T) {
	const most = 1 << 20
	index := make([]uint32, most+1)
	for _, words := range []int{most, most + 1} {
		for version := int16(1); version <= 2; version++ {
			parsed, reset := Core{Index: index[:words]}, Core{Index: index[:words]}
			err := begin(&parsed, []byte("body"), version)
			reset.Reset()
			if kept := words <= most; err != nil || string(parsed.Body) != "body" || (parsed.Index != nil) != kept || (reset.Index != nil) != kept {
				t.Errorf("%d words, v%d: error %v; a parse leaves %d, Reset %d", words, version, err, len(parsed.Index), len(reset.Index))
			}
		}
	}
}

func TestLargeIndexIsKeptForALargeBody(t *testing.T) {
	const words = 2 << 20
	body := make([]byte, words/4)
	m := Core{Index: make([]uint32, words)}
	if err := begin(&m, body, 1); err != nil || len(m.Index) != words {
		t.Errorf("a large body leaves %d words, error %v", len(m.Index), err)
	}
	if err := begin(&m, body[1:], 1); err != nil || m.Index != nil {
		t.Errorf("a smaller body leaves %d words, error %v", len(m.Index), err)
	}
}

func TestBodyHasLessThan2GiB(t *testing.T) {
	if strconv.IntSize == 32 || !pages.Guards {
		t.Skip("needs a slice of 2^31 bytes that takes no memory")
	}
	most := math.MaxInt32
	body, free := pages.Reserved(most + 1)
	defer free()
	m := Core{Index: make([]uint32, KeepWords+1)}
	if err := begin(&m, body[:most], 1); err != nil {
		t.Error(err)
	}
	err := begin(&m, body, 1)
	if e, ok := errors.AsType[*fastcodec.Error](err); !ok || e.Err != fastcodec.ErrFrameSize || e.Offset != -1 || len(m.Trailing()) > 0 {
		t.Errorf("error %#v", err)
	}
}
