package all_test

import (
	"strings"
	"testing"
)

// faultRows are the faults of message bodies, each named after its row in a list of faults that
// other codecs had. Package fastcodec tests those of frames, headers and wire values; packages
// records and proxy test rows R and S. Most cases are generated from the schemas, for all messages.
var faultRows = []struct {
	row, name string
	check     func(t *testing.T)
}{
	{"L1", "length past the end", pastTheEnd},
	{"L2", "compact length or count of 2^32-2", largestVarint},
	{"L3", "count of 2^27 with nothing behind", hugeCount},
	{"L3", "the frame of the report", hugeCountFrame},
	{"L4", "140,000 elements", manyElements},
	{"L5", "int32 length or count of -1", minusOne},
	{"L6", "lengths and counts below -1", belowMinusOne},
	{"L7", "varint of 6 bytes, fifth byte above 0f", badVarint},
	{"L8", "overlong varint", overlongVarint},
	{"L9", "elements without bytes", elementsWithoutBytes},
	{"L11", "long strings given to the encoder", longStrings},
	{"L12", "bytes above 2^31-1 given to the encoder", hugeFields},
	{"L13", "strings and bytes at the boundaries of varints", boundaryLengths},
	{"L14", "bytes after the last field", trailingBytes},
	{"N0", "null, empty, and overlong forms of both", nullAndEmpty},
	{"N1", "null where the version allows none", nullWhereNoneIsLegal},
	{"N2", "null and empty arrays stay apart", nullAndEmptyApart},
	{"N3", "Metadata v0, no topics", metadataWithoutTopics},
	{"N4", "null and empty records stay apart", recordsNullAndEmpty},
	{"N5", "markers of nullable structs", markers},
	{"N6", "markers of nullable structs in tagged fields", tagMarkers},
	{"N8", "fields that the version lacks", defaults},
	{"N9", "fields that the version lacks, given to the encoder", notInVersion},
	{"T1", "unknown tags in every struct", unknownTags},
	{"T2", "tag count and tag size past the end", tagsPastTheEnd},
	{"T3", "tags out of order", tagsOutOfOrder},
	{"T4", "known tag twice", tagTwice},
	{"T4", "payload and size of a known tag differ", wrongTagSize},
	{"T5", "known tag below its versions", earlyTags},
	{"T6", "known tag at its default", explicitDefaults},
	{"T7", "defaults are left out", defaultsLeftOut},
	{"T8", "unknown tags among known ones", tagsAmongKnown},
	{"P15", "unknown tag with a known number given to the encoder", unknownTagKnown},
	{"T9", "tag size is the plain size", plainTagSize},
	{"T10", "1 MB of two-byte tags", manyTags},
	{"H2", "ApiVersions answered at version 0", apiVersionsAnswers},
	{"H9", "versions outside the range", versionsOutside},
	{"bool", "a bool is true for any byte but 0", anyBool},
	{"string", "a string has at most 32,767 bytes, compact too", longestString},
	{"count", "a count is at most the bytes left", countAboveBytes},
	{"D1", "length, count or tag count of 2^31 and more", above31Bits},
	{"D5", "strings that are not UTF-8", notUTF8},
}

func TestFaults(t *testing.T) {
	for _, f := range faultRows {
		t.Run(f.row+"_"+strings.ReplaceAll(f.name, " ", "_"), f.check)
	}
}
