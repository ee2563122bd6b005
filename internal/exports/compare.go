package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// name is a line of a listing, with the package or subcommand that it stands under.
type name struct{ owner, line string }

// names returns the indented lines of a listing.
func names(listing string) []name {
	var all []name
	var owner string
	for line := range strings.Lines(listing) {
		line = strings.TrimSuffix(line, "\n")
		if rest, ok := strings.CutPrefix(line, "\t"); ok {
			all = append(all, name{owner, rest})
		} else {
			owner = line
		}
	}
	return all
}

// missing returns the names of then that now lacks.
func missing(then, now string) []string {
	var gone []string
	for _, n := range aliasesOf(now).subtract(then, now) {
		gone = append(gone, n.owner+": "+n.line)
	}
	return gone
}

// added returns a listing of the names of now that then lacks.
func added(then, now string) string {
	var text strings.Builder
	var owner string
	for _, n := range aliasesOf(now).subtract(now, then) {
		if n.owner != owner {
			owner = n.owner
			text.WriteString(owner + "\n")
		}
		text.WriteString("\t" + n.line + "\n")
	}
	return text.String()
}

var (
	aliasLine = regexp.MustCompile(`^type (\w+) = (.*)`)
	declared  = regexp.MustCompile(`^((const|var|type|func) (\(\*?\w+\) )?\w+|\w+\.\w+)`)
	typeName  = regexp.MustCompile(`\b([a-z]\w*\.)?[A-Z]\w*`)
)

// aliases maps the qualified name of an alias to the type that it stands for.
type aliases map[string]string

func aliasesOf(listing string) aliases {
	all := aliases{}
	for _, n := range names(listing) {
		if m := aliasLine.FindStringSubmatch(n.line); m != nil {
			all[path.Base(n.owner)+"."+m[1]] = aliases{}.resolve(n.owner, m[2])
		}
	}
	return all
}

// resolve qualifies the names of types in text, and replaces aliases with their types.
func (a aliases) resolve(pkg, text string) string {
	return typeName.ReplaceAllStringFunc(text, func(typ string) string {
		if !strings.Contains(typ, ".") {
			typ = path.Base(pkg) + "." + typ
		}
		if target, ok := a[typ]; ok {
			return target
		}
		return typ
	})
}

// subtract returns the names of listing x that listing y lacks, however they spell their types.
func (a aliases) subtract(x, y string) []name {
	key := func(n name) name {
		head := declared.FindString(n.line)
		return name{n.owner, head + a.resolve(n.owner, n.line[len(head):])}
	}
	has := map[name]bool{}
	for _, n := range names(y) {
		has[key(n)] = true
	}
	return slices.DeleteFunc(names(x), func(n name) bool { return has[key(n)] })
}
