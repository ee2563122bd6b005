package main

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/internal/inspect/talk/talktest"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

const (
	// A Metadata v6 response with the replicas 1 and 2. As v7, it has the epoch 2 and the replica 2.
	metadataV6OrV7    = "000000530000002900000000000000010000000100016200002384ffffffff0000000100000001000000017400000000010000000000000000000100000002000000010000000200000002000000010000000200000000"
	metadataV6Request = "000000100003000600000029000161ffffffff00"
	metadataV7Warning = "kafkawire: Metadata response v7 is a guess: 1 other message as likely; choose with -key and -version\n"
	capturedV7Warning = "kafkawire: stdin: frame 1: Metadata response v7 is a guess: 1 other message as likely; its request isn't in the capture\n"
	metadataV7Note    = "Several versions fit, with different fields: Metadata v7, Metadata v5 to v6."
)

var (
	explainChoice = regexp.MustCompile(`(?m)^  (\w+ v\d+(?: to v\d+)?) `)
	pageChoice    = regexp.MustCompile(`name="bytes" value="([^"]+)"`)
)

// choicesIn returns the readings that the output of explain or page offers.
func choicesIn(text string, choice *regexp.Regexp) (all []string) {
	for _, match := range choice.FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

// withManyBrokers returns metadataV6OrV7 with its broker repeated, so that the versions differ only after 64 KiB.
func withManyBrokers() string {
	const countAt, brokerAt, brokerEnd, brokers = 12, 16, 29, 6000
	frame := conform.Unhex(metadataV6OrV7)
	frame = slices.Concat(frame[:brokerAt], bytes.Repeat(frame[brokerAt:brokerEnd], brokers), frame[brokerEnd:])
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	binary.BigEndian.PutUint32(frame[countAt:], brokers)
	return string(frame)
}

// joinedLate returns a packet capture that begins after the request for metadataV6OrV7.
func joinedLate(t *testing.T) string {
	var packets talktest.Capture
	conn := packets.Join("10.0.0.1:40000", "10.0.0.2:9092")
	conn.Say(time.Unix(1, 0), false, conform.Unhex("0000000b001200000000002a000161"))
	conn.Say(time.Unix(2, 0), true, conform.Unhex(metadataV6OrV7))
	conn.Say(time.Unix(3, 0), true, conform.Unhex("0000000a0000002a000000000000"))
	var file strings.Builder
	if err := packets.WriteNg(&file); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func TestVersionsWithDifferentFieldsAreListedApart(t *testing.T) {
	v7First := []string{"Metadata v7", "Metadata v5 to v6"}
	for _, test := range []struct {
		name, input, flags string
		version, warning   string // of json
		choices            []string
	}{
		{"v6", metadataV6OrV7, "", "7", metadataV7Warning, v7First},
		{"v7", "0000004f0000002a00000000000000010000000100016200002384ffffffff00000001000000010000000174000000000100000000000000000001000000020000000100000001000000010000000100000000", "", "7", metadataV7Warning, v7First},
		{"v7 is less likely", "0000004b0000002b00000000000000010000000000016200002384ffffffff000000000000000100000001740000000001000000000000000000000000000100000000000000010000000000000000", "", "6", "", []string{"Metadata v5 to v6", "Metadata v7"}},
		{"known API", metadataV6OrV7, "-response -key Metadata", "7", metadataV7Warning, v7First},
		{"known version", metadataV6OrV7, "-key Metadata -version 6", "6", "", nil},
		{"no size", metadataV6OrV7[8:], "", "7", metadataV7Warning, v7First},
		{"large", withManyBrokers(), "", "7", metadataV7Warning, v7First},
		{"packets", joinedLate(t), "-key Metadata", "7", capturedV7Warning, v7First},
	} {
		t.Run(test.name, func(t *testing.T) {
			code, out, warning := kafkawire(test.input, strings.Fields("json - "+test.flags)...)
			if code != 0 || warning != test.warning || !strings.Contains(out, `"Metadata","kind":"response","version":`+test.version) {
				t.Errorf("json: exit %d, stderr %q, stdout %.80s", code, warning, out)
			}
			for command, choice := range map[string]*regexp.Regexp{"explain": explainChoice, "page": pageChoice} {
				_, out, _ := kafkawire(test.input, strings.Fields(command+" - "+test.flags)...)
				if got := choicesIn(out, choice); !slices.Equal(got, test.choices) {
					t.Errorf("%s offers %q, want %q", command, got, test.choices)
				}
				if strings.Contains(out, "Only a response") || strings.Contains(out, "APIs fit") {
					t.Errorf("%s says that one response fits, or several APIs", command)
				}
			}
		})
	}
}

func TestPageOfSeveralFramesNamesOtherVersions(t *testing.T) {
	_, out, _ := kafkawire(lines(apiVersions35, metadataV6OrV7), "page", "-")
	if want := "<p>Frame 2: The request is unknown. " + metadataV7Note + "</p>"; !strings.Contains(out, want) {
		t.Errorf("the page lacks %q", want)
	}
}

func TestFramesWithOneReadingGetNoWarning(t *testing.T) {
	for _, test := range []struct {
		input, want string // want is in the output of explain
		code        int
	}{
		{"0000005b0000002c00000000000000010000000100016200002384ffffffff00000001000000010000000174000000000100000000000000000003000000030000000300000001000000020000000300000003000000010000000200000000", "Only a response of Metadata v5 to v6 fits", 0},
		{metadataV6Request + metadataV6OrV7, "MetadataResponse message v6", 0},
		{"00000011001204d200000005000361626300010100", "request_api_version int16 = 1234", 0},
		{"000000160012674a6f75ef810006746573746572000274023100", "request_api_version int16 = 26442", 0},
		{"0000000c271200000000000900026162", "request_api_key int16 = 10002", 0},
		{"0000000f000303e7000000000000ffffffff00", "request_api_version int16 = 999", 0},
		{"000000110003000f00000002000261620001000000", "request_api_version int16 = 15", 0},
		{"000493e000000000000000000000000100", "size int32 = 300000", 1},
	} {
		code, out, _ := kafkawire(test.input, "explain", "-")
		if code != test.code || !strings.Contains(out, test.want) || explainChoice.MatchString(out) {
			t.Errorf("explain %s: exit %d, want %q and no choice in\n%s", test.input, code, test.want, out)
		}
		code, _, stderr := kafkawire(test.input, "json", "-")
		if code != test.code || strings.Contains(stderr, "is a guess") {
			t.Errorf("json %s: exit %d, stderr %q", test.input, code, stderr)
		}
	}
}

func TestDoubtfulResponsesGetAWarning(t *testing.T) {
	const (
		// A DescribeQuorum v0 response whose header lacks its count of tags.
		damaged = "000000430000003a000002135f5f636c75737465725f6d657461646174610200000000000000000002000000020000000000000002020000000200000000000000020001000000"
		// An AlterConfigs v1 response, and a request with its correlation id.
		alterConfigs        = "000000160000000f00000000000000010000ffff0200036a7332"
		alterConfigsRequest = "0000000f002100010000000fffff0000000000"
		// A SyncGroup v3 response that also fits v5.
		syncGroup = "00000039000000060000000000000000002b00000000000200027264000000020000000000000001000372643200000002000000000000000100000000"
		// A Metadata v0 response with one broker and no topics.
		metadataV0 = "0000001900000029000000010000000100036162630000238400000000"

		misfit   = "it doesn't fit completely"
		otherAPI = "another API fits too"
	)
	warning := regexp.MustCompile(`(?m)^kafkawire: (?:.*; )?\w+ response v\d+ is a guess: (.*); choose with -key and -version$`)
	for _, test := range []struct {
		name, input, flags string
		code               int
		want               []string
	}{
		{"damaged", damaged, "", 0, []string{misfit}},
		{"trailing bytes, known API", "0000001a" + metadataV0[8:] + "ff", "-response -key Metadata", 1, []string{misfit}},
		{"two APIs", alterConfigs, "", 0, []string{otherAPI}},
		{"only an error code", apiVersions35, "", 0, []string{otherAPI}},
		{"two APIs, known version", alterConfigs, "-version 0", 0, []string{otherAPI}},

		{"one API", metadataV0, "", 0, nil},
		{"known API", alterConfigs, "-key AlterConfigs", 0, nil},
		{"known API, two versions", syncGroup, "-response -key SyncGroup", 0, nil},
		{"known request", alterConfigsRequest + alterConfigs, "", 0, nil},
		{"trailing bytes, known message", "0000001a" + metadataV0[8:] + "ff", "-key Metadata -version 0", 0, nil},
		{"request with trailing bytes", "00000010" + alterConfigsRequest[8:] + "ff", "", 0, nil},
	} {
		for _, command := range []string{"json", "explain -path correlation_id"} {
			code, out, stderr := kafkawire(test.input, strings.Fields(command+" - "+test.flags)...)
			got := choicesIn(stderr, warning)
			if code != test.code || !slices.Equal(got, test.want) || strings.Count(out+stderr, "guess") != len(test.want) {
				t.Errorf("%s: %s: exit %d, stderr %q, want exit %d and %q", test.name, command, code, stderr, test.code, test.want)
			}
		}
	}
}

func TestAdviceForAGuessInALogHelps(t *testing.T) {
	const createACLs = "0000000f000000070000000000020000010000"
	heartbeat := lines("0000001f000c0004000000080003617070000862696c6c696e6700000001036d310000", "0000000c000000080000000000000000")
	for number, log := range map[string]string{"1": lines(createACLs) + heartbeat, "3": heartbeat + lines(createACLs)} {
		advice := "-line " + number + ", -key and -version"
		for _, command := range []string{"json", "explain -path correlation_id", "page"} {
			code, _, stderr := kafkawire(log, strings.Fields(command+" -")...)
			if code != 0 || !strings.HasSuffix(stderr, "; choose with "+advice+"\n") || strings.Count(stderr, "\n") != 1 {
				t.Errorf("%s: exit %d, stderr %q, want %q", command, code, stderr, advice)
			}
		}
		if _, out, _ := kafkawire(log, "explain", "-"); !strings.Contains(out, "Choose one by "+advice+":\n") {
			t.Errorf("explain lacks %q:\n%s", advice, out)
		}
		code, out, stderr := kafkawire(log, "json", "-line", number, "-key", "CreateAcls", "-version", "3", "-")
		if code != 0 || stderr != "" || !strings.Contains(out, `"CreateAcls","kind":"response","version":3`) {
			t.Errorf("as advised: exit %d, stderr %q, stdout %s", code, stderr, out)
		}
	}
}

func TestGuessInACaptureAdvisesNoFlag(t *testing.T) {
	for _, command := range []string{"json", "explain", "explain -path correlation_id", "page"} {
		_, out, stderr := kafkawire(joinedLate(t), strings.Fields(command+" -")...)
		if command == "explain" {
			stderr = out
		}
		if !strings.Contains(stderr, "request isn't in the capture") || strings.Contains(stderr, "-key") {
			t.Errorf("%s: %s", command, stderr)
		}
	}
}

func TestDoubtsKeepToTheLimitOfErrorsInARow(t *testing.T) {
	const failing, doubtful, sure = "0000000b0000000700000000000000\n", metadataV6OrV7 + "\n", "0000000a001200000000002affff\n"
	for _, test := range []struct {
		name, log     string
		code          int
		frames, lines int // of stdout and stderr
		doubts        int
		last          string
	}{
		{"errors", strings.Repeat(failing, 500), 1, 0, 21, 20, "... and 480 more errors in a row\n"},
		{"warnings", strings.Repeat(doubtful, 1001), 0, 1001, 21, 20, "... and 981 more warnings in a row\n"},
		{"two rows", strings.Repeat(doubtful, 21) + sure + strings.Repeat(doubtful, 20), 0, 42, 41, 40, "-line 42, -key and -version\n"},
		{"an error after warnings", strings.Repeat(doubtful, 30) + failing, 1, 30, 22, 21, "-line 31, -key and -version\n"},
		{"a warning after errors", strings.Repeat(failing, 30) + doubtful, 1, 1, 22, 21, "-line 31, -key and -version\n"},
	} {
		code, out, stderr := kafkawire(test.log, "json", "-")
		if code != test.code || strings.Count(out, "\n") != test.frames || strings.Count(stderr, "\n") != test.lines ||
			strings.Count(stderr, "is a guess") != test.doubts || !strings.HasSuffix(stderr, test.last) {
			t.Errorf("%s: exit %d, %d frames, %d lines of stderr:\n%.3000s", test.name, code, strings.Count(out, "\n"), strings.Count(stderr, "\n"), stderr)
		}
	}
}
