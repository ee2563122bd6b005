package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

const recordsPath = "Responses.Partitions.Records."

func TestPathOfAMessageInRecordsBeginsAtTheFrame(t *testing.T) {
	line := metadataFetch(t, 12, passwordBatch(t, records.None, 0))
	if out := succeed(t, line, "explain", "-path", recordsPath+"ResourceName", "-"); out != "1\n" {
		t.Errorf("the whole path: %s", out)
	}
	if code, out, stderr := kafkawire(line, "explain", "-path", "ResourceName", "-"); code != 1 || !strings.Contains(stderr, "the nearest is "+recordsPath+"ResourceName") {
		t.Errorf("the path within the message: exit %d, %s%s", code, out, stderr)
	}
}

func TestPathFailsIfTheVersionOfARecordLacksIt(t *testing.T) {
	const brokerChange = "\x01\x11\x00" + "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00"
	line := metadataFetch(t, 12, oneBatch(t, 1, nil, []byte(brokerChange)))
	if code, out, stderr := kafkawire(line, "explain", "-path", recordsPath+"InControlledShutdown", "-"); code != 1 || !strings.Contains(stderr, "BrokerRegistrationChangeRecord v0 lacks") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}

func TestPathIntoRecordsFailsAtABrokenBatch(t *testing.T) {
	batch := passwordBatch(t, records.None, 0)
	line := metadataFetch(t, 12, slices.Concat(batch, changedAt(batch, magicAt, 7)))
	if code, out, stderr := kafkawire(line, "explain", "-path", recordsPath+"ResourceName", "-"); code != 1 || out != "1\n" || !strings.Contains(stderr, "is malformed") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
	if out := succeed(t, line, "explain", "-path", "Responses.Topic", "-"); out != "__cluster_metadata\n" {
		t.Errorf("a field outside the records: %s", out)
	}
}

func TestOpaqueResponseIsNotTakenForEmpty(t *testing.T) {
	opaque := `{"api":-1,"kind":"response","version":0,"headerVersion":-1,"header":{"correlationId":7},"opaque":"AAAAAA=="}` + "\n"
	input := opaque + fetchedLine(t, batchesAt(t, 0))
	for _, command := range []string{"records", "explain -path SessionId"} {
		if code, out, stderr := kafkawire(input, append(strings.Fields(command), "-")...); code != 1 || out == "" || !strings.Contains(stderr, "without its request") {
			t.Errorf("%s: exit %d, %s%s", command, code, out, stderr)
		}
	}
	succeed(t, input, "explain", "-path", "SessionId", "-key", "Fetch", "-")
	succeed(t, input, "explain", "-path", "CorrelationId", "-")
}

func TestPathFailsIfAnUnpairedResponseHasItInRecords(t *testing.T) {
	frame := unquoted(members(t, metadataFetch(t, 12, passwordBatch(t, records.None, 0)))["frame"])
	file := joinedAt(t, frame)
	if code, out, stderr := kafkawire(file, "explain", "-path", recordsPath+"ResourceName", "-"); code != 1 || out != "" || !strings.Contains(stderr, "the likeliest is Fetch v12") {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}
