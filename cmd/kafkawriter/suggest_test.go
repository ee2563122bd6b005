package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func (s side) typeName() string { return "t" + s.String() }

// pasted returns a source with the fields that the command prints for empty structs, and its arguments.
func pasted(t *testing.T, sides []side) (source, args string) {
	for _, s := range sides {
		source += fmt.Sprintf("type %s struct{}\n", s.typeName())
		args += fmt.Sprintf(" %s=%v", s.typeName(), s)
	}
	_, messages := command(newModule(t, files{"a.go": head + source}), args)
	for _, fault := range regexp.MustCompile(`(?m)^a.go:\S+ (\w+) .*\n((?:\s.*\n)+)`).FindAllStringSubmatch(messages, -1) {
		fields, types, _ := strings.Cut(fault[2], "with these types:")
		source = strings.Replace(source, fault[1]+" struct{}\n", fault[1]+" struct {\n"+fields+"}\n"+types, 1)
	}
	return head + source, args
}

func allSides(request bool) (all []side) {
	for key := range fastcodec.APIKeys() {
		all = append(all, side{key, request})
	}
	return all
}

func TestSuggestionsForResponses(t *testing.T) {
	t.Parallel()
	source, args := pasted(t, allSides(false))
	needed := `ErrorCode|"(Topics?|TopicID|Partitions?|Records|ControllerID|ConfigSource|Offset|EndOffset|GenerationID|EndpointType|PatternType)"`
	if line := regexp.MustCompile(`_ struct.*(` + needed + `).*`).FindString(source); line != "" {
		t.Errorf("suggested: %s", line)
	}
	var nonnull []string
	for _, match := range regexp.MustCompile(`(\w+),nonnull`).FindAllStringSubmatch(source, -1) {
		nonnull = append(nonnull, match[1])
	}
	if want := "AbortedTransactions Configs Entries EligibleLeaderReplicas LastKnownElr Status"; strings.Join(nonnull, " ") != want {
		t.Errorf("nonnull is suggested for %v, want %s", nonnull, want)
	}
	generated(t, newModule(t, files{"a.go": source}), args)
}

func TestSuggestionsForRequests(t *testing.T) {
	t.Parallel()
	source, args := pasted(t, allSides(true))
	for _, warning := range []string{
		`"Acks". // sends -1; if you always have a value`,
		`"BrokerID".*always set it, for example to -1`,
		`"Replicas,keepzero".*null to cancel`,
		`"Topics,nonnull".*null for all topics, or an empty list in version 0; for null, replace nonnull with keepzero`,
		`"ClusterID,keepzero".*for null, use \*string`,
		`"TransactionalID". // sends null; if you always have a value`,
		`"IsolationLevel".*can be set only in versions 4\+`,
		`"ValidateOnly".*only in versions 1\+`,
		`"AllowAutoTopicCreation".*sends false`,
		`"ClusterID,keepzero".*clients usually send null`,
	} {
		if !regexp.MustCompile(warning).MatchString(source) {
			t.Errorf("no line matches %s", warning)
		}
	}
	for _, line := range regexp.MustCompile(`.*(send null.*null is invalid|null is invalid; for null|null to return to the default).*`).FindAllString(source, -1) {
		t.Errorf("brokers refuse the null of %s", line)
	}
	generated(t, newModule(t, files{"a.go": source}), args)
}

func TestAllPastedRequestsEqualTheConstructors(t *testing.T) {
	t.Parallel()
	sides := []side{{fastcodec.Produce, true}, {fastcodec.Metadata, true}, {fastcodec.DeleteACLs, true}, {fastcodec.AlterClientQuotas, true}}
	if testenv.Long() {
		sides = allSides(true)
	}
	for some := range slices.Chunk(sides, 2*suiteSize) {
		var u suite
		for _, s := range some {
			u.add(s.typeName(), s, "CompareUnset(t)")
		}
		source, _ := pasted(t, some)
		u.run(t, source)
	}
}
