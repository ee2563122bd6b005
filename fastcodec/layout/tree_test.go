package layout_test

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	. "github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// treeLine matches a line of a tree: branches, name, type, value, offset, size.
var treeLine = regexp.MustCompile(`^((?:\|   |    )*(?:\+-- )?)(\S+)(?: (.*?))??(?: = (.*))? \[0x([0-9a-f]{4,}), (\d+)B\]( cut)?$`)

// TestDescribeQuorumTree: all 76 nodes of the reference page, in its order.
func TestDescribeQuorumTree(t *testing.T) {
	file, err := os.ReadFile("testdata/describe-quorum-tree.tsv")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(file)), "\n")[1:]
	if len(want) != 76 {
		t.Fatalf("%d nodes in the table", len(want))
	}
	var got []string
	for _, kind := range []string{"request", "response"} {
		frame := sample(t, "DescribeQuorum", kind, 2)
		for line := range strings.Lines(tree(t, Frame{Data: frame, Key: 55, Version: 2, Response: kind == "response"})) {
			p := treeLine.FindStringSubmatch(strings.TrimSuffix(line, "\n"))
			if p == nil {
				t.Fatalf("odd line %q", line)
			}
			offset, _ := strconv.ParseInt(p[5], 16, 64)
			got = append(got, strings.Join([]string{kind, p[2], p[3], p[4], fmt.Sprint(offset), p[6]}, "\t"))
		}
	}
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			t.Fatalf("node %d: %q, want %q", i, got[min(i, len(got)-1)], want[min(i, len(want)-1)])
		}
	}
}

// tree returns the tree of a whole frame.
func tree(t *testing.T, f Frame) string {
	t.Helper()
	nodes, cut, err := f.Nodes()
	if cut != nil || err != nil {
		t.Fatal(cut, err)
	}
	return string(AppendTree(nil, nodes))
}

// sample is the smallest frame of an API.
func sample(t testing.TB, name, kind string, version int16) []byte {
	list := vectors(t, "vectors")
	for i := range list {
		if v := &list[i]; v.Name == name && v.Kind == kind && v.Version == version && v.Flavor == "smallest" {
			return []byte(v.Frame)
		}
	}
	t.Fatalf("no sample of %s %s v%d", name, kind, version)
	return nil
}

func TestTreeBranches(t *testing.T) {
	const want = `DescribeQuorumRequest message v2 [0x0000, 25B]
+-- Frame [0x0000, 4B]
|   +-- size int32 = 21 [0x0000, 4B]
+-- RequestHeader v2 [0x0004, 11B]
|   +-- request_api_key int16 = 55 (DescribeQuorum) [0x0004, 2B]
|   +-- request_api_version int16 = 2 [0x0006, 2B]
|   +-- correlation_id int32 = 0 [0x0008, 4B]
|   +-- client_id nullable_string = "" (int16 len=0) [0x000c, 2B]
|   +-- tagged_fields uvarint = 0 [0x000e, 1B]
+-- DescribeQuorumRequest struct [0x000f, 10B]
    +-- Topics []TopicData = 1 element [0x000f, 9B]
    |   +-- length uvarint = 2 (compact, n+1) [0x000f, 1B]
    |   +-- TopicData[0] TopicData = struct [0x0010, 8B]
    |       +-- TopicName string = "" (compact, len+1=1) [0x0010, 1B]
    |       +-- Partitions []PartitionData = 1 element [0x0011, 6B]
    |       |   +-- length uvarint = 2 (compact, n+1) [0x0011, 1B]
    |       |   +-- PartitionData[0] PartitionData = struct [0x0012, 5B]
    |       |       +-- PartitionIndex int32 = 0 [0x0012, 4B]
    |       |       +-- tagged_fields uvarint = 0 [0x0016, 1B]
    |       +-- tagged_fields uvarint = 0 [0x0017, 1B]
    +-- tagged_fields uvarint = 0 [0x0018, 1B]
`
	if text := tree(t, Frame{Data: sample(t, "DescribeQuorum", "request", 2)}); text != want {
		t.Errorf("got\n%s", text)
	}
}

// TestNodesTile: the nodes of every frame cover each byte once, and so do those in
// compressed records.
func TestNodesTile(t *testing.T) {
	list := vectors(t, "vectors")
	for i := range list {
		v := &list[i]
		frame := []byte(v.Frame)
		nodes, cut, err := Frame{Data: frame, Key: v.API, Version: v.Version, Response: v.Response()}.Nodes()
		if cut != nil || err != nil {
			t.Fatalf("%v: %v %v", v, cut, err)
		}
		if err := conform.Tile(nodes, frame); err != nil {
			t.Fatalf("%v: %v", v, err)
		}
	}
}

// TestTreeForms: what the reference page doesn't show.
func TestTreeForms(t *testing.T) {
	for _, c := range []struct {
		name, frame, tree string
		version           int16
	}{
		{"unknown key", "0000000c" + "2710" + "0003" + "00000007" + "0001" + "63" + "ff", `
Request message v3 [0x0000, 16B]
+-- Frame [0x0000, 4B]
|   +-- size int32 = 12 [0x0000, 4B]
+-- RequestHeader of unknown version [0x0004, 11B]
|   +-- request_api_key int16 = 10000 [0x0004, 2B]
|   +-- request_api_version int16 = 3 [0x0006, 2B]
|   +-- correlation_id int32 = 7 [0x0008, 4B]
|   +-- client_id nullable_string = "c" (int16 len=1) [0x000c, 3B]
+-- body bytes = 0xff (1 byte) [0x000f, 1B]
`, 0},
		{"H3: ApiVersions ahead of the table", "0000000e" + "0012" + "0009" + "00000007" + "ffff" + "00" + "010203", `
ApiVersionsRequest message v9 [0x0000, 18B]
+-- Frame [0x0000, 4B]
|   +-- size int32 = 14 [0x0000, 4B]
+-- RequestHeader v2 [0x0004, 11B]
|   +-- request_api_key int16 = 18 (ApiVersions) [0x0004, 2B]
|   +-- request_api_version int16 = 9 [0x0006, 2B]
|   +-- correlation_id int32 = 7 [0x0008, 4B]
|   +-- client_id nullable_string = null (int16 len=-1) [0x000c, 2B]
|   +-- tagged_fields uvarint = 0 [0x000e, 1B]
+-- body bytes = 0x010203 (3 bytes) [0x000f, 3B]
`, 0},
		{"H2: error 35 at version 0", "0000000a" + "00000007" + "0023" + "00000000", `
ApiVersionsResponse message v0 [0x0000, 14B]
+-- Frame [0x0000, 4B]
|   +-- size int32 = 10 [0x0000, 4B]
+-- ResponseHeader v0 [0x0004, 4B]
|   +-- correlation_id int32 = 7 [0x0004, 4B]
+-- ApiVersionsResponse struct [0x0008, 6B]
    +-- ErrorCode int16 = 35 (UNSUPPORTED_VERSION) [0x0008, 2B]
    +-- ApiKeys []ApiVersion = 0 elements [0x000a, 4B]
        +-- length int32 = 0 [0x000a, 4B]
`, 4},
		{"trailing bytes, and bytes after the frame", "0000000c" + "00000007" + "0023" + "00000000" + "0506" + "99", `
ApiVersionsResponse message v0 [0x0000, 17B]
+-- Frame [0x0000, 4B]
|   +-- size int32 = 12 [0x0000, 4B]
+-- ResponseHeader v0 [0x0004, 4B]
|   +-- correlation_id int32 = 7 [0x0004, 4B]
+-- ApiVersionsResponse struct [0x0008, 6B]
|   +-- ErrorCode int16 = 35 (UNSUPPORTED_VERSION) [0x0008, 2B]
|   +-- ApiKeys []ApiVersion = 0 elements [0x000a, 4B]
|       +-- length int32 = 0 [0x000a, 4B]
+-- trailing bytes = 0x0506 (2 bytes) [0x000e, 2B]
+-- after_frame bytes = 0x99 (1 byte) [0x0010, 1B]
`, 0},
		{"cut in a field", "0000000a" + "00000007" + "0023" + "0000", `
ApiVersionsResponse message v0 [0x0000, 12B] cut
+-- Frame [0x0000, 4B]
|   +-- size int32 = 10 [0x0000, 4B]
+-- ResponseHeader v0 [0x0004, 4B]
|   +-- correlation_id int32 = 7 [0x0004, 4B]
+-- ApiVersionsResponse struct [0x0008, 4B] cut
    +-- ErrorCode int16 = 35 (UNSUPPORTED_VERSION) [0x0008, 2B]
`, 0},
		{"cut in the header", "0000000a" + "0000", `
ApiVersionsResponse message v0 [0x0000, 6B] cut
+-- Frame [0x0000, 4B]
|   +-- size int32 = 10 [0x0000, 4B]
+-- ResponseHeader v0 [0x0004, 2B] cut
`, 0},
		{"cut in the size", "0000", `
Response message [0x0000, 2B] cut
`, 0},
	} {
		response := !strings.Contains(c.tree, "Request")
		nodes, _, err := Frame{Data: conform.Unhex(c.frame), Key: 18, Version: c.version, Response: response}.Nodes()
		if text := AppendTree(nil, nodes); err != nil || string(text) != c.tree[1:] {
			t.Errorf("%s: %v, got\n%s", c.name, err, text)
		}
	}
}

// TestTreeOfWrongFrame: the tree ends at the error, also if bytes follow the frame.
func TestTreeOfWrongFrame(t *testing.T) {
	frame := conform.Unhex("0000000a" + "00000007" + "0023" + "7fffffff" + "99")
	nodes, cut, err := Frame{Data: frame, Response: true, Key: 18}.Nodes()
	const want = "ApiVersions response v0: ApiKeys: count 2147483647 exceeds the 0 remaining bytes (offset 2) (0x000a in the frame)"
	if err == nil || cut != nil || err.Error() != want {
		t.Error(cut, err)
	}
	if _, again := (Frame{Data: frame, Response: true, Key: 18}).Walk(nil); again == nil || again.Error() != want {
		t.Errorf("without a visitor: %v", again)
	}
	text := AppendTree(nil, nodes)
	if !strings.HasSuffix(string(text), "    +-- ErrorCode int16 = 35 (UNSUPPORTED_VERSION) [0x0008, 2B]\n") {
		t.Errorf("got\n%s", text)
	}
}

// TestErrFields: a frame of less than 1 MiB can have too many fields, too.
func TestErrFields(t *testing.T) {
	testenv.Load(t)
	for _, c := range []struct {
		tags int // each has 4 nodes and 2 bytes
		err  error
	}{{200_000, nil}, {500_000, ErrFields}} {
		body := fastcodec.Raw(append(fastcodec.AppendUvarint([]byte{1}, uint32(c.tags)), strings.Repeat("\x01\x00", c.tags)...))
		frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.DescribeQuorum, Version: 2}, &body)
		if err != nil {
			t.Fatal(err)
		}
		if nodes, _, err := (Frame{Data: frame}).Nodes(); err != c.err {
			t.Errorf("%d bytes: %d nodes, %v, want %v", len(frame), len(nodes), err, c.err)
		}
	}
}
