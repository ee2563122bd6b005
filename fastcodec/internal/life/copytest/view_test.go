package copytest

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/all"
	"github.com/kafkawire/kafkawire/fastcodec/internal/life"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestVetReportsOnlyTheCopiesOfViews(t *testing.T) {
	if testenv.Race {
		t.Skip("asks the go command; once is enough")
	}
	testenv.NeedGo(t)
	source, err := os.ReadFile("testdata/user.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "user.go")
	if err := os.WriteFile(file, source, 0o644); err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for i, line := range strings.Split(string(source), "\n") {
		if strings.Contains(line, "// reported") {
			want = append(want, strconv.Itoa(i+1))
		}
	}
	out, err := exec.Command("go", "vet", "-copylocks", file).CombinedOutput()
	for _, report := range regexp.MustCompile(`user\.go:(\d+):`).FindAllStringSubmatch(string(out), -1) {
		got = append(got, report[1])
	}
	slices.Sort(got)
	slices.Sort(want)
	if err == nil || !slices.Equal(got, want) {
		t.Errorf("vet reports lines %v, want %v; error %v\n%s", got, want, err, out)
	}
}

// withoutMark returns a struct type like t, without its fields of type NoCopy.
func withoutMark(t reflect.Type) reflect.Type {
	var fields []reflect.StructField
	for f := range t.Fields() {
		if f.Type == reflect.TypeFor[life.NoCopy]() {
			continue
		}
		if vetReports(f.Type) {
			f.Type = withoutMark(f.Type)
		}
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

func TestEveryViewHasAMarkThatTakesNoSpace(t *testing.T) {
	views := 0
	for key := range fastcodec.APIKey(1000) {
		for _, c := range []*all.Codec{all.Request(key), all.Response(key)} {
			if c == nil {
				continue
			}
			views++
			view, data := reflect.TypeOf(c.View).Elem(), reflect.TypeOf(c.Data).Elem()
			if !vetReports(view) || vetReports(data) {
				t.Errorf("%v: vet reports a copy of the view: %v, and of the struct: %v", view, vetReports(view), vetReports(data))
			}
			if want := withoutMark(view).Size(); view.Size() != want {
				t.Errorf("%v has %d bytes, and %d without its mark", view, view.Size(), want)
			}
		}
	}
	if views == 0 {
		t.Error("there are no views")
	}
}
