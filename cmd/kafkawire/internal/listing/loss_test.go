package listing

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Each step adds a segment and sets the folder's time, so the count tells when the folder was last read.
func TestSettledFolderIsReadOnlyOnce(t *testing.T) {
	dir, old, recent := t.TempDir(), time.Now().Add(-time.Hour), time.Now().Add(time.Minute)
	var s settledLog
	for i, step := range []struct {
		changed time.Time
		want    int
	}{{old, 1}, {old, 1}, {old.Add(time.Minute), 3}, {recent, 4}, {recent, 5}} {
		name := filepath.Join(dir, fmt.Sprintf("%020d.log", i))
		if err := errors.Join(os.WriteFile(name, nil, 0o644), os.Chtimes(dir, step.changed, step.changed)); err != nil {
			t.Fatal(err)
		}
		if got := len(s.read(dir).segments); got != step.want {
			t.Errorf("step %d: %d segments, want %d", i, got, step.want)
		}
	}
}
