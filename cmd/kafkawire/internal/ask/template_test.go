package ask

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// complete has the APIs whose templates can be sent as they are. None of them changes anything.
var complete = []fastcodec.APIKey{
	fastcodec.APIVersions, fastcodec.DescribeACLs, fastcodec.DescribeCluster, fastcodec.DescribeQuorum,
	fastcodec.ListConfigResources, fastcodec.ListGroups, fastcodec.ListTransactions,
}

var firstPlaceholder = regexp.MustCompile(`"(\w+)": [[\s]*("<fill in: (\w+)[^"]*")`)

// choiceOf returns a value of a type.
func choiceOf(typ string) string {
	switch typ {
	case "bool":
		return `true`
	case "string", "bytes", "records":
		return `"YWJj"`
	case "uuid":
		return `"AAAAAAAAAAAAAAAAAAAABw"`
	}
	return `7`
}

func TestTemplateIsRefusedUntilItsLastPlaceholderIsReplaced(t *testing.T) {
	for key := range fastcodec.APIKeys() {
		lowest, highest, _ := key.Versions()
		for version := lowest; version <= highest; version++ {
			template, err := Template(key, version)
			if err != nil {
				t.Fatal(err)
			}
			body := string(template)
			if firstPlaceholder.MatchString(body) == slices.Contains(complete, key) {
				t.Errorf("%v v%d: want placeholders unless the template is complete: %s", key, version, body)
			}
			for m := firstPlaceholder.FindStringSubmatch(body); m != nil; m = firstPlaceholder.FindStringSubmatch(body) {
				for _, chosen := range []int16{version, fastcodec.NoVersion} {
					_, err := FromJSON(key, chosen, []byte(body))
					if !strings.Contains(fmt.Sprint(err), m[1]+" still has the template's placeholder") {
						t.Errorf("%v v%d at version %d: %v; want an error that names %s", key, version, chosen, err, m[1])
					}
				}
				body = strings.Replace(body, m[2], choiceOf(m[3]), 1)
			}
			if _, err := FromJSON(key, version, []byte(body)); err != nil && !errors.Is(err, errCreates) {
				t.Errorf("filled in: %v", err)
			}
		}
	}
}

func TestTemplateChoosesNoTarget(t *testing.T) {
	for key, want := range map[fastcodec.APIKey]string{
		fastcodec.DeleteACLs:              "resourceTypeFilter resourceNameFilter patternTypeFilter principalFilter hostFilter operation permissionType",
		fastcodec.DeleteGroups:            "groupsNames",
		fastcodec.DeleteRecords:           "name partitionIndex offset",
		fastcodec.DescribeClientQuotas:    "entityType match", // a broker refuses the match type 0 without a name
		fastcodec.DescribeConfigs:         "resourceType resourceName",
		fastcodec.EndTxn:                  "transactionalId producerId producerEpoch committed",
		fastcodec.IncrementalAlterConfigs: "resourceType resourceName name value",
		fastcodec.ListOffsets:             "name partitionIndex",
		fastcodec.OffsetCommit:            "groupId topicId partitionIndex committedOffset",
		fastcodec.OffsetFetch:             "groupId",
		fastcodec.UnregisterBroker:        "brokerId",
	} {
		template, err := Template(key, fastcodec.NoVersion)
		var names []string
		for _, m := range firstPlaceholder.FindAllStringSubmatch(string(template), -1) {
			names = append(names, m[1])
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%v: placeholders in %q, %v; want %q", key, got, err, want)
		}
	}
}

// A user replaces what is between the quotes, and "null" can be a topic's name.
func TestHintsSayThatNullHasNoQuotes(t *testing.T) {
	hints, count := regexp.MustCompile(`<fill in[^>]*null[^>]*>`), 0
	for key := range fastcodec.APIKeys() {
		template, _ := Template(key, fastcodec.NoVersion)
		for _, hint := range hints.FindAllString(string(template), -1) {
			count++
			if !strings.Contains(hint, "null without quotes") {
				t.Errorf("%v: %s", key, hint)
			}
		}
	}
	if count == 0 {
		t.Error("no hint offers null")
	}
}

func TestPlaceholderSurvivesEscaping(t *testing.T) {
	template, _ := Template(fastcodec.DeleteGroups, fastcodec.NoVersion)
	escaped, _ := json.Marshal(json.RawMessage(template))
	_, err := FromJSON(fastcodec.DeleteGroups, fastcodec.NoVersion, escaped)
	if !strings.Contains(string(escaped), `\u003c`) || !strings.Contains(fmt.Sprint(err), "placeholder") {
		t.Errorf("%s: %v", escaped, err)
	}
}
