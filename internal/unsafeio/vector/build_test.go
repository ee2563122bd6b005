package vector

import (
	"go/build"
	"testing"
)

func TestBuildTagsLeaveTheAssemblyOut(t *testing.T) {
	for _, tag := range []string{"", "kafkawiresafe", "noasm", "purego", "race", "asan", "msan"} {
		context := build.Default
		context.GOARCH, context.Compiler = "amd64", "gc"
		context.BuildTags, context.ToolTags = []string{tag}, nil
		p, err := context.ImportDir(".", 0)
		if err != nil {
			t.Fatal(err)
		}
		if (len(p.SFiles) > 0) != (tag == "") {
			t.Errorf("with the tag %q, the assembly files are %q", tag, p.SFiles)
		}
	}
}
