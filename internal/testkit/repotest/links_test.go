package repotest

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock    = regexp.MustCompile("(?s)```.*?```")
	heading      = regexp.MustCompile(`(?m)^#+ +(.*\S)`)
	linkTarget   = regexp.MustCompile(`\]\([^)]*\)`)
	punctuation  = regexp.MustCompile(`[^\pL\pN_ -]`)
	relativeLink = regexp.MustCompile(`\]\(([\w./-]*)(?:#([^)\s]*))?\)`)
	// A Go comment links to the manual by its address on the web.
	webLink       = regexp.MustCompile(`https://` + regexp.QuoteMeta(module) + `(?:blob|tree)/main/([\w./-]*\w)(?:#([\w-]+))?`)
	referenceLink = regexp.MustCompile(`https://pkg\.go\.dev/` + regexp.QuoteMeta(module) + `([\w/]+)(?:#([\w.-]*\w))?`)
)

func TestLinksLeadToFiles(t *testing.T) {
	for _, name := range files(t, ".", ".md") {
		for _, m := range relativeLink.FindAllStringSubmatch(prose(t, name), -1) {
			target := name
			if m[1] != "" {
				target = path.Join(path.Dir(name), m[1])
			}
			checkLink(t, name, target, m[2])
		}
	}
	for _, name := range append(files(t, ".", ".md"), files(t, "fastcodec", ".go")...) {
		for _, m := range webLink.FindAllStringSubmatch(read(t, name), -1) {
			checkLink(t, name, m[1], m[2])
		}
	}
}

// checkLink checks that the file target exists and, if it is a document, that it has the anchor.
func checkLink(t *testing.T, from, target, anchor string) {
	t.Helper()
	if leftOut(target) {
		return
	}
	if _, err := os.Stat(filepath.Join(root, target)); err != nil {
		t.Errorf("%s: %v", from, err)
		return
	}
	if anchor != "" && path.Ext(target) == ".md" && !slices.Contains(headingAnchors(prose(t, target)), anchor) {
		t.Errorf("%s: %s has no heading #%s", from, target, anchor)
	}
}

// leftOut reports whether a file belongs to a nested module that this copy of the repository
// lacks, as the one in the module cache does.
func leftOut(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	_, err := os.Stat(filepath.Join(root, top))
	return err != nil && (top == "bench" || top == "interop")
}

// prose returns a document without its code blocks.
func prose(t *testing.T, name string) string {
	t.Helper()
	return codeBlock.ReplaceAllString(read(t, name), "")
}

// headingAnchors returns the anchors that GitHub gives the headings of a document.
func headingAnchors(text string) (anchors []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		words := punctuation.ReplaceAllString(linkTarget.ReplaceAllString(m[1], ""), "")
		anchor := strings.ReplaceAll(strings.ToLower(words), " ", "-")
		if n := seen[anchor]; n > 0 {
			anchors = append(anchors, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			anchors = append(anchors, anchor)
		}
		seen[anchor]++
	}
	return anchors
}

func TestHeadingAnchors(t *testing.T) {
	got := headingAnchors("# Kafka's defaults\r\ntext # no heading\n## `quorum -check`\n### See [this](a.md), v1.2\n## Kafka's defaults\n")
	want := []string{"kafkas-defaults", "quorum--check", "see-this-v12", "kafkas-defaults-1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLinksToTheReferenceNameWhatExists(t *testing.T) {
	anchors := map[string][]string{}
	for _, name := range files(t, ".", ".md") {
		for _, m := range referenceLink.FindAllStringSubmatch(read(t, name), -1) {
			dir, anchor := m[1], m[2]
			if anchors[dir] == nil {
				anchors[dir] = referenceAnchors(t, dir)
			}
			if anchors[dir] == nil {
				t.Errorf("%s: there is no package %s", name, dir)
			} else if anchor != "" && !slices.Contains(anchors[dir], anchor) {
				t.Errorf("%s: the reference of %s has no #%s", name, dir, anchor)
			}
		}
	}
	if len(anchors) == 0 {
		t.Error("no document links to the reference")
	}
}

// referenceAnchors returns the anchors on a package's page at pkg.go.dev, or nil if dir has no package.
func referenceAnchors(t *testing.T, dir string) []string {
	t.Helper()
	pkg := packageDoc(t, dir)
	if pkg == nil {
		return nil
	}
	anchors := []string{"pkg-overview", "pkg-index", "pkg-examples", "pkg-constants", "pkg-variables", "section-directories"}
	for _, block := range pkg.Parser().Parse(pkg.Doc).Content {
		if h, ok := block.(*comment.Heading); ok {
			anchors = append(anchors, h.DefaultID())
		}
	}
	anchors = append(anchors, exampleAnchors("package", pkg.Examples)...)
	anchors = append(anchors, valueAnchors(slices.Concat(pkg.Consts, pkg.Vars))...)
	anchors = append(anchors, funcAnchors("", pkg.Funcs)...)
	for _, typ := range pkg.Types {
		anchors = append(anchors, typ.Name)
		anchors = append(anchors, exampleAnchors(typ.Name, typ.Examples)...)
		anchors = append(anchors, valueAnchors(slices.Concat(typ.Consts, typ.Vars))...)
		anchors = append(anchors, funcAnchors("", typ.Funcs)...)
		anchors = append(anchors, funcAnchors(typ.Name+".", typ.Methods)...)
		anchors = append(anchors, memberAnchors(typ)...)
	}
	return anchors
}

// packageDoc returns the documentation of the package in dir, or nil if there is none.
func packageDoc(t *testing.T, dir string) *doc.Package {
	t.Helper()
	entries, _ := os.ReadDir(filepath.Join(root, dir))
	fset := token.NewFileSet()
	var sources []*ast.File
	for _, entry := range entries {
		if path.Ext(entry.Name()) != ".go" {
			continue
		}
		file, err := parser.ParseFile(fset, entry.Name(), read(t, path.Join(dir, entry.Name())), parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, file)
	}
	if len(sources) == 0 {
		return nil
	}
	pkg, err := doc.NewFromFiles(fset, sources, module+dir)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

func valueAnchors(values []*doc.Value) (anchors []string) {
	for _, v := range values {
		anchors = append(anchors, v.Names...)
	}
	return anchors
}

func funcAnchors(prefix string, funcs []*doc.Func) (anchors []string) {
	for _, f := range funcs {
		anchors = append(anchors, prefix+f.Name)
		anchors = append(anchors, exampleAnchors(prefix+f.Name, f.Examples)...)
	}
	return anchors
}

func exampleAnchors(owner string, examples []*doc.Example) (anchors []string) {
	for _, e := range examples {
		anchor := "example-" + owner
		if e.Suffix != "" {
			anchor += "-" + strings.ToUpper(e.Suffix[:1]) + e.Suffix[1:]
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}

// memberAnchors returns the anchors of a struct's fields or an interface's methods.
func memberAnchors(typ *doc.Type) (anchors []string) {
	var members []*ast.Field
	switch spec := typ.Decl.Specs[0].(*ast.TypeSpec).Type.(type) {
	case *ast.StructType:
		members = spec.Fields.List
	case *ast.InterfaceType:
		members = spec.Methods.List
	}
	for _, member := range members {
		for _, name := range member.Names {
			anchors = append(anchors, typ.Name+"."+name.Name)
		}
	}
	return anchors
}
