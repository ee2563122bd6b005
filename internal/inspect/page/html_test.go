package page

import (
	"strings"
	"testing"
)

func TestPageIsTheSameIfAssetsHaveCRLF(t *testing.T) {
	written := func() string {
		var page strings.Builder
		if err := new(document).write(&page, "title", site{atlas: true, codec: true}, listScript); err != nil {
			t.Fatal(err)
		}
		return page.String()
	}
	want := written()
	for _, asset := range []*markup{&style, &pageScript, &listScript, &pasteScript} {
		original := *asset
		t.Cleanup(func() { *asset = original })
		*asset = markup(strings.ReplaceAll(string(original.withLF()), "\n", "\r\n"))
	}
	if written() != want {
		t.Error("the page differs")
	}
}
