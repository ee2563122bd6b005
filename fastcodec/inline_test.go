package fastcodec

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// TestVarintsMakeNoCalls reads the assembly of a package outside the module. That the compiler
// can inline a function doesn't say that it also inlines the function literal in it.
func TestVarintsMakeNoCalls(t *testing.T) {
	if testenv.Race || debugBuild {
		t.Skip("asks the compiler; once is enough")
	}
	testenv.NeedGo(t)
	testenv.NeedKnownGo(t, "what the compiler inlines")
	source := `package user; import "github.com/kafkawire/kafkawire/fastcodec"` + "\n"
	for _, name := range []string{"Uvarint", "Varint", "CompactLength"} {
		source += fmt.Sprintf(`func %[1]s(p []byte) (size int) {
			var stack [64]byte
			out := stack[:0]
			for len(p) > 0 {
				v, n := fastcodec.Consume%[1]s(p)
				out, p = fastcodec.Append%[1]s(out, v), p[n:]
			}
			v, _ := fastcodec.Consume%[1]s(out)
			return fastcodec.Size%[1]s(v)
		}`+"\n", name)
	}
	file := filepath.Join(t.TempDir(), "user.go")
	if err := os.WriteFile(file, []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "build", "-gcflags=-S", file).CombinedOutput()
	calls := regexp.MustCompile(`\tCALL\t(\S+)`).FindAllSubmatch(out, -1)
	if err != nil || len(calls) == 0 { // append calls the runtime
		t.Fatalf("%v\n%s", err, out)
	}
	allowed := regexp.MustCompile(`^runtime\.(growslice|panic|morestack|duffzero)`)
	for _, call := range calls {
		if !allowed.Match(call[1]) {
			t.Errorf("call of %s", call[1])
		}
	}
}
