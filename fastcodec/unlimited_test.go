package fastcodec

import (
	"errors"
	"math"
	"strings"
	"testing"
)

func TestNegativeFrameLimitIsNoLimit(t *testing.T) {
	_, _, need, err := Limits{Frame: -1}.Split([]byte{0x7f, 0xff, 0xff, 0xff})
	if err != nil || need != math.MaxInt32 {
		t.Errorf("need %d, error %v", need, err)
	}
	_, _, _, err = Limits{Frame: -1}.Split([]byte{0xff, 0xff, 0xff, 0xff})
	if !errors.Is(err, ErrFrameSize) || !strings.Contains(err.Error(), "want 0 to 2147483647") {
		t.Errorf("a negative size: %v", err)
	}
}
