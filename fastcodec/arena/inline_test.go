package arena

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

const user = `package user

import "github.com/kafkawire/kafkawire/fastcodec/arena"

type Element struct {
	Name []byte
	ID   int32
}

func Fill(a *arena.Arena, names []string) (appended, repeated []Element) {
	for _, name := range names {
		appended = arena.Append(a, appended, Element{Name: a.Bytes(name)})
	}
	return appended, arena.Repeat(a, Element{ID: -1}, len(names))
}
`

// TestUsualCasesInline reads the assembly of a package outside the module. It may call the arena only for more room.
func TestUsualCasesInline(t *testing.T) {
	if testenv.Race || life.Debug {
		t.Skip("asks the compiler; once is enough")
	}
	testenv.NeedGo(t)
	testenv.NeedKnownGo(t, "what the compiler inlines")
	file := filepath.Join(t.TempDir(), "user.go")
	if err := os.WriteFile(file, []byte(user), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "build", "-gcflags=-S", file).CombinedOutput()
	fill := regexp.MustCompile(`(?m)^\S+\.Fill STEXT.*\n(\t.*\n)+`).Find(out)
	calls := regexp.MustCompile(`\tCALL\t(.+)`).FindAllSubmatch(fill, -1)
	if err != nil || len(calls) == 0 {
		t.Fatalf("%v\n%s", err, out)
	}
	allowed := regexp.MustCompile(`^runtime\.|/arena\.(grow\[|\(\*block\[.*\.enlarge\()`)
	forbidden := regexp.MustCompile(`^runtime\.typedslicecopy`)
	for _, call := range calls {
		if !allowed.Match(call[1]) || forbidden.Match(call[1]) {
			t.Errorf("call of %s", call[1])
		}
	}
}
