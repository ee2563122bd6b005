// Command import converts the message schemas in Kafka's jars to the files in
// internal/schema/apis and internal/schema/topics.
//
//	go run ./internal/schema/import [-only NAME,...] [-check] [-dir DIR] JAR...
//
// List the kafka-clients jars of all releases, the oldest first. If several releases
// contain a version of a message, the latest one defines it. The records of internal topics
// are in the jars that decided.go names. The latest release has all their versions, so list
// its jars only.
//
// The command fails on an unknown keyword, on a renamed field, and if two releases encode
// a version differently. Decide what to do and add it to decided.go. It also fails if
// internal/schema/glossary.txt lacks a description of something new, or if marks.tsv lacks a
// decision about a field that may need a mark.
//
// # Marks that the command can't ask for
//
// Package schema explains all marks. After importing a new release, read these sources:
//
//   - The diff of internal/schema shows addresses, enumerations, limits on records, lists that mean
//     "all", and defaults that no client sends or that widen a change. It also shows descriptions
//     that a new field wrongly inherits from the glossary.
//   - Kafka's class of each changed message, such as FetchRequest.java, shows values that move, get
//     dropped or change their meaning between versions.
//   - KafkaApis and ControllerApis show the names that responses hide, and the authorization
//     checks. Each check needs a "needs" mark.
//   - The release notes show configs that hold a name. These need code like that for
//     errors.deadletterqueue.topic.name.
//
// # Adding a kind of name
//
// The command stops at an unknown entityType, since names that no policy sees could cross between
// tenants. If none of our kinds fits:
//
//  1. Add a kind to entityKinds in internal/schema/notation.go, and let
//     internal/testkit/conform/names.go skip it as it skips cluster.
//  2. Map Kafka's type to it in decided.go and facts_test.go. List any other fields of that kind in
//     marks.tsv and entities.tsv, and import again.
//  3. All tenants share these names until an edit changes them. In fastcodec/rewrite, add the edit
//     to Edits, isolates, editsOf, and kinds in entities_test.go.
//  4. Check that the "needs" marks make Permit ask for a right in each API with such a name.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

func main() {
	only := flag.String("only", "", "import only these APIs, headers, data messages and topics: `keys or names`, separated by commas")
	check := flag.Bool("check", false, "write nothing; print the differences and exit with status 1 if there are any")
	dir := flag.String("dir", "internal/schema", "write the files to the folders apis and topics in this `folder`")
	flag.Parse()
	if err := run(os.Stdout, *only, *check, *dir, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "import:", err)
		os.Exit(1)
	}
}

func run(out io.Writer, only string, check bool, dir string, jars []string) error {
	if len(jars) == 0 {
		return errors.New("missing arguments: jars, the oldest release first")
	}
	var defs []*definition
	for i, jar := range jars {
		d, err := readJar(jar, i)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "%s: %d schemas\n", d[0].release, len(d))
		defs = append(defs, d...)
	}
	apis, err := importAll(defs, only, func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) })
	if err != nil {
		return err
	}
	files := map[string]string{}
	for _, a := range apis {
		files[a.FileName()] = string(schema.Format(a))
	}
	return errors.Join(sync(out, files, only == "", check, dir), describe(apis), askForMarks(apis))
}

var glossary = schema.Glossary()

// describe returns an error that lists everything in apis without a description.
func describe(apis []*schema.API) error {
	missing := glossary.Missing(apis)
	if missing == nil {
		return nil
	}
	return fmt.Errorf("add descriptions to internal/schema/glossary.txt, which explains their form, for:\n\t%s",
		strings.Join(missing, "\n\t"))
}

// importAll merges the definitions of all releases into APIs. It calls note for each
// decision that it applies.
func importAll(defs []*definition, only string, note func(string, ...any)) ([]*schema.API, error) {
	groups := map[string][]*definition{}
	var order []string
	for _, d := range defs {
		if d.valid.Empty() {
			continue
		}
		id := cmp.Or(d.topic, fmt.Sprintf("%03d", d.key))
		if d.key < 0 {
			id = d.name
		}
		if groups[id] == nil {
			order = append(order, id)
		}
		groups[id] = append(groups[id], d)
	}
	slices.Sort(order)
	wanted := map[string]bool{}
	for _, name := range strings.FieldsFunc(only, func(c rune) bool { return c == ',' }) {
		wanted[name] = false
	}
	var apis []*schema.API
	var problems []string
	for _, id := range order {
		a, wrong := importAPI(groups[id], func(a *schema.API) bool {
			for _, name := range []string{a.Name, strconv.Itoa(int(a.Key))} {
				if _, ok := wanted[name]; ok {
					wanted[name] = true
					return true
				}
			}
			return only == ""
		}, note)
		problems = append(problems, wrong...)
		if a != nil {
			apis = append(apis, a)
		}
	}
	for name, found := range wanted {
		if !found {
			problems = append(problems, "unknown API or message "+name)
		}
	}
	if problems != nil {
		return nil, errors.New(strings.Join(problems, "\n"))
	}
	return apis, nil
}

// importAPI merges the definitions of one API or topic. It returns nil if want rejects it.
func importAPI(defs []*definition, want func(*schema.API) bool, note func(string, ...any)) (*schema.API, []string) {
	slices.SortStableFunc(defs, func(a, b *definition) int {
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.kind, b.kind), cmp.Compare(a.order, b.order))
	})
	newest := defs[len(defs)-1]
	a := &schema.API{Key: newest.key, Name: newest.name}
	if newest.topic != "" {
		a.Key, a.Name = -1, newest.topic
	} else if a.Key >= 0 {
		a.Name = strings.TrimSuffix(newest.name, "Response")
	}
	if !want(a) {
		return nil, nil
	}
	var problems []string
	for len(defs) > 0 {
		n := 1
		for n < len(defs) && defs[n].key == defs[0].key && defs[n].kind == defs[0].kind {
			n++
		}
		g := merge(a, defs[:n], note)
		if g.problems == nil {
			g.checkLayouts(defs[:n])
			g.addMarks()
		}
		if g.msg.Kind == schema.Request {
			a.Listeners, a.Unstable = defs[n-1].listeners, defs[n-1].unstable
		}
		a.Messages = append(a.Messages, g.msg)
		problems = append(problems, g.problems...)
		defs = defs[n:]
	}
	if problems != nil {
		return nil, problems
	}
	// Parsing the notation checks it, and completes the model.
	parsed, err := schema.ParseAPI(a.FileName(), schema.Format(a))
	if err != nil {
		return nil, []string{err.Error()}
	}
	return parsed, nil
}

// sync writes the files that have changed. If all is set, it also removes the other files
// in the same folders. If check is set, it only prints the differences.
func sync(out io.Writer, files map[string]string, all, check bool, dir string) error {
	names, folders := make(map[string]bool), make(map[string]bool)
	for name := range files {
		names[name], folders[path.Dir(name)] = true, true
	}
	for folder := range folders {
		there, err := filepath.Glob(filepath.Join(dir, folder, "*.txt"))
		if err != nil {
			return err
		}
		for _, other := range there {
			if all {
				names[path.Join(folder, filepath.Base(other))] = true
			}
		}
	}
	changed := 0
	for _, name := range slices.Sorted(maps.Keys(names)) {
		path := filepath.Join(dir, name)
		was, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		is, keep := files[name]
		if string(was) == is && keep {
			continue
		}
		changed++
		switch {
		case check:
			diff(out, name, string(was), is)
		case keep:
			fmt.Fprintln(out, "wrote", path)
			err = os.WriteFile(path, []byte(is), 0o644)
		default:
			fmt.Fprintln(out, "removed", path)
			err = os.Remove(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	fmt.Fprintf(out, "%d files, %d differ\n", len(files), changed)
	if check && changed > 0 {
		return fmt.Errorf("%d files differ from the jars", changed)
	}
	return nil
}

// diff prints the lines from the first difference to the last.
func diff(out io.Writer, name, was, is string) {
	a, b := strings.Split(was, "\n"), strings.Split(is, "\n")
	start := 0
	for start < len(a) && start < len(b) && a[start] == b[start] {
		start++
	}
	for len(a) > start && len(b) > start && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	fmt.Fprintf(out, "%s, from line %d:\n", name, start+1)
	for _, line := range a[start:] {
		fmt.Fprintln(out, "- "+line)
	}
	for _, line := range b[start:] {
		fmt.Fprintln(out, "+ "+line)
	}
}
