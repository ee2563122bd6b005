package repotest

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// requirements lists the groups of go.mod, by the start of their comments. An importer's module
// graph gets all of them, so a new one needs a good reason.
var requirements = map[string]string{
	"The codec": `github.com/dgryski/go-metro github.com/valyala/bytebufferpool`,
	"Records":   `github.com/golang/snappy github.com/klauspost/compress github.com/pierrec/lz4/v4 golang.org/x/sys`,
	"SCRAM":     `github.com/xdg-go/scram github.com/xdg-go/stringprep golang.org/x/text`,
	"The command": `github.com/VictoriaMetrics/metrics github.com/gopacket/gopacket github.com/magiconair/properties
		github.com/mitchellh/colorstring github.com/pavlo-v-chernykh/keystore-go/v4 github.com/rivo/uniseg
		github.com/schollz/progressbar/v3 github.com/valyala/fastrand github.com/valyala/histogram github.com/youmark/pkcs8
		golang.org/x/crypto golang.org/x/net golang.org/x/oauth2 golang.org/x/term software.sslmate.com/src/go-pkcs12`,
}

func TestGoModHasOnlyTheListedRequirements(t *testing.T) {
	listed, found := map[string]string{}, map[string]string{} // the group of each module
	for group, modules := range requirements {
		for _, name := range strings.Fields(modules) {
			listed[name] = group
		}
	}
	comment, requirement := regexp.MustCompile(`^// ([\w ]+):`), regexp.MustCompile(`^(?:require)?\s*([^\s/]\S*) v\d`)
	group := ""
	for line := range strings.Lines(read(t, "go.mod")) {
		if m := comment.FindStringSubmatch(line); m != nil {
			group = m[1]
		} else if m := requirement.FindStringSubmatch(line); m != nil {
			found[m[1]] = group
		} else if strings.HasPrefix(line, ")") {
			group = ""
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if listed[name] == "" || listed[name] != found[name] {
			t.Errorf("go.mod requires %s in group %q, but the list has it in %q", name, found[name], listed[name])
		}
		delete(listed, name)
	}
	for name := range listed {
		t.Errorf("go.mod doesn't require %s", name)
	}
}

func TestLibraryLinksOnlyTheModulesOfItsGroups(t *testing.T) {
	foreign := regexp.MustCompile(`^[^/]+\.[^/]+/`)
	for pkg, deps := range list(t, "Deps") {
		allowed := requirements["The codec"]
		switch {
		case !strings.HasPrefix(pkg, "fastcodec") || strings.Contains(pkg, "/internal/"):
			continue
		case pkg == "fastcodec/client/scram":
			allowed += " " + requirements["SCRAM"]
		case matches(`fastcodec/(records|layout|rewrite|tap|proxy|api/all)`, pkg):
			allowed += " " + requirements["Records"]
		}
		for _, dep := range deps {
			if foreign.MatchString(dep) && !slices.ContainsFunc(strings.Fields(allowed), func(m string) bool { return strings.HasPrefix(dep+"/", m+"/") }) {
				t.Errorf("%s links %s", pkg, dep)
			}
		}
	}
}
