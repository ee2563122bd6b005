package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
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
func joinedLate(t *testing.T) string { return joinedAt(t, metadataV6OrV7) }

// joinedAt returns a packet capture that begins after the request for a response, which is in hex.
func joinedAt(t *testing.T, response string) string {
	var packets talktest.Capture
	conn := packets.Join("10.0.0.1:40000", "10.0.0.2:9092")
	conn.Say(time.Unix(1, 0), false, conform.Unhex("0000000b001200000000002a000161"))
	conn.Say(time.Unix(2, 0), true, conform.Unhex(response))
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
		likeliest          string // that json names in its error
		choices            []string
	}{
		{"v6", metadataV6OrV7, "", "Metadata v7", v7First},
		{"v7", "0000004f0000002a00000000000000010000000100016200002384ffffffff00000001000000010000000174000000000100000000000000000001000000020000000100000001000000010000000100000000", "", "Metadata v7", v7First},
		{"v7 is less likely", "0000004b0000002b00000000000000010000000000016200002384ffffffff000000000000000100000001740000000001000000000000000000000000000100000000000000010000000000000000", "", "Metadata v5 to v6", []string{"Metadata v5 to v6", "Metadata v7"}},
		{"known API", metadataV6OrV7, "-response -key Metadata", "Metadata v7", v7First},
		{"known version", metadataV6OrV7, "-key Metadata -version 6", "", nil},
		{"no size", metadataV6OrV7[8:], "", "Metadata v7", v7First},
		{"large", withManyBrokers(), "", "Metadata v7", v7First},
		{"packets", joinedLate(t), "-key Metadata", "", v7First},
	} {
		t.Run(test.name, func(t *testing.T) {
			code, out, stderr := kafkawire(test.input, strings.Fields("json - "+test.flags)...)
			if failed := test.likeliest != ""; (code == 1) != failed || (out == "") != failed || failed && !strings.Contains(stderr, "the likeliest is "+test.likeliest+",") {
				t.Errorf("json: exit %d, stderr %q, stdout %.80s", code, stderr, out)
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
	if !strings.Contains(out, "Frame 1: The request is unknown. Responses of ") {
		t.Error("the page doesn't say that the first frame is a guess")
	}
	if want := "Frame 2: The request is unknown. " + metadataV7Note + "</p>"; !strings.Contains(out, want) {
		t.Errorf("the page lacks %q", want)
	}
}

func TestRequestsOfUnknownVersionsAreGuessesOnlyIfAResponseFits(t *testing.T) {
	for _, test := range []struct {
		input, want string // want is in the output of explain
		rival       bool
	}{
		{metadataV6Request + metadataV6OrV7, "MetadataResponse message v6", false},
		{"00000011001204d200000005000361626300010100", "request_api_version int16 = 1234", false},
		{"000000160012674a6f75ef810006746573746572000274023100", "request_api_version int16 = 26442", false},
		{"000000110012006300000007000161000261023100", "request_api_version int16 = 99", false},
		{"0000000c271200000000000900026162", "request_api_key int16 = 10002", false},
		{"0000000f000303e7000000000000ffffffff00", "request_api_version int16 = 999", true},
		{"000000110003000f00000002000261620001000000", "request_api_version int16 = 15", false},
		{"0000000a00162010000000000000", "request_api_version int16 = 8208", true}, // or Heartbeat with the id 1,450,000
	} {
		code, out, _ := kafkawire(test.input, "explain", "-")
		if code != 0 || !strings.Contains(out, test.want) || strings.Contains(out, "fits too") != test.rival {
			t.Errorf("explain %s: exit %d, want %q in\n%s", test.input, code, test.want, out)
		}
		code, _, stderr := kafkawire(test.input, "json", "-")
		if (code == 1) != test.rival || strings.Contains(stderr, "choose with -kind request") != test.rival {
			t.Errorf("json %s: exit %d, stderr %q", test.input, code, stderr)
		}
		if test.rival {
			succeed(t, test.input, "json", "-kind", "request", "-")
		}
	}
}

func TestOutputForProgramsHasNoGuess(t *testing.T) {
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
		// The body of a ListOffsets response with the offset 42.
		listOffsets = "000000000000000100017400000001000000000000ffffffffffffffff000000000000002a00000003"
	)
	for _, test := range []struct {
		name, input, flags string
		json, path         int // the exit codes
	}{
		{"damaged", damaged, "", 1, 1},
		{"only a body", listOffsets, "", 1, 1},
		{"trailing bytes, known API", "0000001a" + metadataV0[8:] + "ff", "-response -key Metadata", 1, 1},
		{"two APIs", alterConfigs, "", 1, 1},
		{"only an error code", apiVersions35, "", 1, 1},
		{"two APIs, known version", alterConfigs, "-version 0", 1, 1},
		{"one API", metadataV0, "", 1, 1},
		{"known API, versions with different fields", syncGroup, "-response -key SyncGroup", 1, 1},
		{"known API, versions with the same fields", alterConfigs, "-key AlterConfigs", 1, 0},

		{"known API, one version", metadataV0, "-key Metadata", 0, 0},
		{"known message", alterConfigs, "-key AlterConfigs -version 1", 0, 0},
		{"known request", alterConfigsRequest + alterConfigs, "", 0, 0},
		{"trailing bytes, known message", "0000001a" + metadataV0[8:] + "ff", "-key Metadata -version 0", 0, 0},
		{"request with trailing bytes", "00000010" + alterConfigsRequest[8:] + "ff", "", 0, 0},
	} {
		for command, want := range map[string]int{"json": test.json, "explain -path correlation_id": test.path} {
			code, out, stderr := kafkawire(test.input, strings.Fields(command+" - "+test.flags)...)
			advised := strings.Contains(stderr, "the likeliest is ") && strings.Contains(stderr, "choose with -key and -version\n")
			if failed := want == 1; code != want || (out == "") != failed || advised != failed || strings.Contains(stderr, "nearest") {
				t.Errorf("%s: %s: exit %d, want %d\n%s%s", test.name, command, code, want, out, stderr)
			}
		}
	}
}

// Clients count their correlation ids up, so in time these look like any key and version.
func TestRecordedResponseAloneIsNeverPrintedAsJSON(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range recorded(t) {
		name := fmt.Sprint(c.Key, c.Version)
		if c.Dir != "s2c" || seen[name] || len(c.Frame) > 1000 {
			continue
		}
		seen[name] = true
		frame := bytes.Clone(c.Frame)
		for _, id := range []uint32{7, 1000, 70_000, 1_450_000, 2_000_000_000} {
			binary.BigEndian.PutUint32(frame[4:], id)
			if code, out, _ := kafkawire(string(frame), "json", "-"); code != 1 || out != "" {
				t.Errorf("%s with the id %d: exit %d, %s", &c, id, code, out)
			}
		}
	}
	if len(seen) < 100 {
		t.Errorf("only %d responses", len(seen))
	}
}

func TestAdviceForAGuessInALogHelps(t *testing.T) {
	const createACLs = "0000000f000000070000000000020000010000"
	heartbeat := lines("0000001f000c0004000000080003617070000862696c6c696e6700000001036d310000", "0000000c000000080000000000000000")
	for number, log := range map[string]string{"1": lines(createACLs) + heartbeat, "3": heartbeat + lines(createACLs)} {
		advice := "-line " + number + ", -key and -version"
		for _, command := range []string{"json", "explain -path correlation_id"} {
			code, _, stderr := kafkawire(log, strings.Fields(command+" -")...)
			if code != 1 || !strings.HasSuffix(stderr, "; choose with "+advice+"\n") || strings.Count(stderr, "\n") != 1 {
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

func TestUnpairedResponseInACaptureIsOpaque(t *testing.T) {
	file := joinedLate(t)
	out := succeed(t, file, "json", "-")
	if strings.Contains(out, "Metadata") || strings.Count(out, `"opaque"`) != 1 || strings.Count(out, `"ApiVersions"`) != 2 {
		t.Errorf("json: %s", out)
	}
	if again := succeed(t, out, "encode", "-"); !strings.Contains(again, metadataV6OrV7) {
		t.Errorf("encode: %s", again)
	}
	if out := succeed(t, file, "explain", "-path", "correlation_id", "-"); out != "42\n41\n42\n" {
		t.Errorf("-path of the header: %s", out)
	}
	code, out, stderr := kafkawire(file, "explain", "-path", "Brokers.Host", "-")
	if code != 1 || out != "" || !strings.Contains(stderr, "isn't in the capture; the likeliest is Metadata v7") || strings.Count(stderr, "\n") != 1 {
		t.Errorf("-path of the likeliest body: exit %d, %s%s", code, out, stderr)
	}
	if out := succeed(t, file, "explain", "-"); !strings.Contains(out, "request isn't in the capture") || strings.Contains(out, "-key") {
		t.Errorf("explain: %s", out)
	}
}

func TestGuessesKeepToTheLimitOfErrorsInARow(t *testing.T) {
	const guessed, sure = metadataV6OrV7 + "\n", "0000000a001200000000002affff\n"
	for _, test := range []struct {
		log           string
		frames, lines int // of stdout and stderr
		last          string
	}{
		{strings.Repeat(guessed, 500), 0, 21, "... and 480 more errors in a row\n"},
		{strings.Repeat(guessed, 21) + sure + strings.Repeat(guessed, 20), 1, 41, "-line 42, -key and -version\n"},
	} {
		code, out, stderr := kafkawire(test.log, "json", "-")
		if code != 1 || strings.Count(out, "\n") != test.frames || strings.Count(stderr, "\n") != test.lines || !strings.HasSuffix(stderr, test.last) {
			t.Errorf("exit %d, %d frames, %d lines of stderr:\n%.3000s", code, strings.Count(out, "\n"), strings.Count(stderr, "\n"), stderr)
		}
	}
}
