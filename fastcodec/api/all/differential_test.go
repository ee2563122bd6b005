package all_test

import (
	"cmp"
	"flag"
	"runtime"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

var executions = flag.Int("executions", 0, "number of inputs of TestDamagedBodies; 0 for the default")

// TestDamagedBodies compares all readers on random inputs. The flag -executions sets their number.
func TestDamagedBodies(t *testing.T) {
	n := cmp.Or(*executions, testenv.Scale(20_000, 200_000))
	all := messages(t)
	if *executions == 0 && !testenv.Long() {
		all = sampledLayouts(t)
	}
	seeds, err := conform.Seeds(all)
	if err != nil {
		t.Fatal(err)
	}
	counts := conform.Fuzz(all, seeds, n, 1, runtime.GOMAXPROCS(0))
	var text strings.Builder
	counts.WriteTo(&text)
	if counts.Differences > 0 || counts.Executions != n || counts.Accepted < n/10 || counts.Accepted > n*9/10 {
		t.Errorf("%s", text.String())
	}
	for _, name := range conform.AllOddities.Names() {
		if counts.Odd[name] == 0 {
			t.Errorf("no input was accepted with %s", name)
		}
	}
	for _, err := range conform.Sentinels() {
		if counts.Refused[err.Error()] == 0 {
			t.Errorf("no input was refused for: %v", err)
		}
	}
	t.Logf("%s", strings.ReplaceAll(text.String(), "\n", "; "))
}
