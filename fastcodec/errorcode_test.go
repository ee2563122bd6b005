package fastcodec_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func ExampleErrorCode() {
	code := fastcodec.ErrorCode(6) // from a response
	if code != 0 {
		fmt.Println(code)
		fmt.Println(code.Description())
		fmt.Println(code == fastcodec.CodeNotLeaderOrFollower, code.Retriable())
	}
	// Output:
	// NOT_LEADER_OR_FOLLOWER
	// the node can't serve the partition, usually because it isn't the leader; find the leader; after Produce, the records may have been written
	// true true
}

func TestErrorCodes(t *testing.T) {
	for c, want := range map[fastcodec.ErrorCode]string{
		-1: "UNKNOWN_SERVER_ERROR", 0: "NONE", fastcodec.CodeUnsupportedVersion: "UNSUPPORTED_VERSION",
		fastcodec.CodeRebootstrapRequired: "REBOOTSTRAP_REQUIRED",
		-2:                                "ErrorCode(-2)", 137: "ErrorCode(137)", 32767: "ErrorCode(32767)", -32768: "ErrorCode(-32768)",
	} {
		if c.String() != want {
			t.Errorf("%d is %s, want %s", int16(c), c, want)
		}
		known := !strings.HasPrefix(want, "ErrorCode")
		if (c.Description() != "") != known || c.Retriable() {
			t.Errorf("%v: description %q, retriable %t", c, c.Description(), c.Retriable())
		}
	}
	for c := fastcodec.ErrorCode(-1); c <= fastcodec.CodeControllerIDNotRegistered; c++ {
		if strings.HasPrefix(c.String(), "ErrorCode") || c.Description() == "" {
			t.Errorf("%v: description %q", c, c.Description())
		}
	}
}
