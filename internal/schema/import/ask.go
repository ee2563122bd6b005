package main

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// askForMarks returns an error that lists the fields that may need a mark and have no row in
// marks.tsv. Nothing else guesses a meaning, so a proxy would overlook such a field. It also
// lists the requests that don't say which rights they need.
func askForMarks(apis []*schema.API) error {
	rows := readMarks(marksTable)
	var open []string
	for _, a := range apis {
		for _, m := range a.Messages {
			if m.Kind == schema.Request && m.Needs == nil {
				open = append(open, m.Name+"\t"+wholeMessage+"\tneeds cluster CLUSTER_ACTION?")
			}
			decided := map[*schema.Field]bool{}
			for _, row := range rows {
				for _, f := range row.fields(m) {
					decided[f] = true
				}
			}
			eachField(m.Root, "", func(f *schema.Field, path string) {
				if mark := likelyMark(m, f); mark != "" && !decided[f] {
					open = append(open, m.Name+"\t"+path+"\t"+mark+"?")
				}
			})
		}
	}
	if open == nil {
		return nil
	}
	return fmt.Errorf("add rows to internal/schema/import/marks.tsv, with a mark or %q, for:\n%s", noMark, strings.Join(open, "\n"))
}

// hints lists the types and names that suggest a mark.
var hints = []struct {
	typ  schema.Type
	name *regexp.Regexp
	mark string
}{
	{schema.UUID, regexp.MustCompile(``), "topic-id"},
	{schema.Bytes, regexp.MustCompile(``), "secret"},
	{schema.Int16, regexp.MustCompile(`(?i)error|code`), "error-code"},
	{schema.Int16, regexp.MustCompile(`(?i)key`), "api-key"},
	{schema.Int32, regexp.MustCompile(`(?i)operations`), "operations"},
	{schema.Int32, regexp.MustCompile(`(?i)throttle`), "throttle-time"},
	{schema.Int32, regexp.MustCompile(`(?i)partition(id|index)?(e?s)?$`), "partition"},
	{schema.String, regexp.MustCompile(`(?i)error`), "error-message"},
	{schema.String, regexp.MustCompile(`(?i)password|secret|token$`), "secret"},
	{schema.String, regexp.MustCompile(`(?i)topic`), "topic"},
	{schema.String, regexp.MustCompile(`(?i)group(id)?s?$`), "group"},
	{schema.String, regexp.MustCompile(`(?i)transactionalid`), "transaction"},
}

// likelyMark returns the mark that a field may need, or "".
func likelyMark(m *schema.Message, f *schema.Field) string {
	names, codes := f.Type == schema.String && f.Entities != nil, false
	eachField(f.Struct, "", func(f *schema.Field, _ string) {
		names = names || f.Type == schema.String && f.Entities != nil || f.Role == schema.RoleTopicID
		codes = codes || f.Role == schema.RoleErrorCode
	})
	switch {
	case m.Kind == schema.Request && names && !f.Nullable.Empty() && f.Array:
		return "all-if-null"
	case m.Kind == schema.Response && codes:
		return "answers"
	}
	for _, h := range hints {
		if f.Entities == nil && f.Type == h.typ && h.name.MatchString(f.Name) {
			return h.mark
		}
	}
	if m.Kind == schema.Request && f.Default == "" && (!f.Nullable.Empty() || strings.HasSuffix(f.Name, "TimeoutMs")) {
		return "usual"
	}
	return ""
}
