package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z]+)   `)
	flagLine    = regexp.MustCompile(`(?m)^  (-\S+)( \S)?`)
)

// commandFlags returns a listing of the subcommands of kafkawire and their flags.
func commandFlags() (string, error) {
	overview, err := help()
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for _, m := range commandLine.FindAllStringSubmatch(overview, -1) {
		usage, err := help(m[1])
		if err != nil {
			return "", err
		}
		text.WriteString(flags(m[1], usage))
	}
	return text.String(), nil
}

func help(args ...string) (string, error) {
	out, err := exec.Command("go", append([]string{"run", module + "/cmd/kafkawire", "help"}, args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("kafkawire help: %w: %s", err, out)
	}
	return string(out), nil
}

// flags returns a listing of the flags in a subcommand's help text.
func flags(command, usage string) string {
	var text strings.Builder
	text.WriteString("kafkawire " + command + "\n\tcommand\n")
	_, table, _ := strings.Cut(usage, "\nFlags:\n")
	for _, m := range flagLine.FindAllStringSubmatch(table, -1) {
		text.WriteString("\tflag " + m[1])
		if m[2] != "" {
			text.WriteString(" with a value")
		}
		text.WriteString("\n")
	}
	return text.String()
}
