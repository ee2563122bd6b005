package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestSuggestionsForEmptyStructsCanBePasted(t *testing.T) {
	t.Parallel()
	source, args := head, ""
	for key := range fastcodec.APIKeys() {
		source += fmt.Sprintf("type t%d struct{}\n", key)
		args += fmt.Sprintf(" t%d=%vResponse", key, key)
	}
	dir := newModule(t, files{"a.go": source})
	_, messages := command(dir, args)
	if line := regexp.MustCompile(`_ struct.*(ErrorCode|"Topics?"|"TopicID"|"Partitions?"|Records).*`).FindString(messages); line != "" {
		t.Errorf("suggested: %s", line)
	}

	source = head
	for _, fault := range regexp.MustCompile(`(?m)^a.go:\S+ (t\d+) .*\n((?:\s.*\n)+)`).FindAllStringSubmatch(messages, -1) {
		fields, types, _ := strings.Cut(fault[2], "with these types:")
		source += fmt.Sprintf("type %s struct {\n%s}\n%s", fault[1], fields, types)
	}
	write(t, dir, files{"a.go": source})
	generated(t, dir, args)
}
