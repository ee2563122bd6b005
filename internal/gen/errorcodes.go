package main

import (
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/internal/schema"
)

// ErrorCodes returns the text of fastcodec/errorcodes_gen.go.
func ErrorCodes() string {
	constants, rows := &writer{}, &strings.Builder{}
	for _, e := range schema.ErrorCodes() {
		fmt.Fprintf(rows, "{%q, %q, %t},\n", e.Name, e.Description, e.Retriable)
		text := fmt.Sprintf("%s: %s.", e.Name, e.Description)
		if e.Retriable {
			text += " Retriable."
		}
		constants.comment(text)
		constants.p("%s ErrorCode = %d", constantName("Code", e.Name), e.Code)
	}
	return fmt.Sprintf(`// The error codes, each with Kafka's name, the meaning and often a remedy.
const (
%s)

// errorCodes describes the codes from -1 on.
var errorCodes = [...]errorInfo{
%s}
`, constants, rows)
}

// constantName returns the Go name of a constant: CodeNotController for Code and NOT_CONTROLLER.
func constantName(prefix, kafkaName string) string {
	var name strings.Builder
	name.WriteString(prefix)
	for word := range strings.SplitSeq(kafkaName, "_") {
		name.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return schema.GoName(name.String())
}
