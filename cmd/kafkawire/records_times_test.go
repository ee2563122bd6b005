package main

import (
	"strings"
	"testing"
)

// Kafka 4.4 wrote these batches. The times are those that its DumpLogSegments shows.
func TestBatchLineShowsTrueTimes(t *testing.T) {
	for _, c := range []struct{ name, batch, want string }{
		{
			"cleaned",
			"000000000000000000000048000000000280b55fff004000000002000001a2d7b3c65e000001a2d28d5616ffffffffffffffffffffffffffff0000000216008fc1b35202026202320014008fc1b3520402610100",
			"records=2 CreateTime=..2027-01-01T18:40:07.702Z epoch=0 delete-horizon=2027-01-02T18:40:12.894Z",
		},
		{
			"appended",
			"00000000000000000000003a000000000228582b000008000000000000018bcfe56800000001a2d28e0dffffffffffffffffffffffffffffff0000000110000000026b027600",
			"records=1 LogAppendTime=2027-01-01T18:40:54.783Z..2027-01-01T18:40:54.783Z epoch=0",
		},
		{
			"cleaned marker",
			"0000000000000002000000450000000002c6d27280007000000000000001a2d8318d4d000001a2d30af44600000000000000000001ffffffff0000000126008de4b4520008000000010c00000000000000",
			"records=1 CreateTime=..2027-01-01T20:57:20.198Z epoch=0 producer=0/1 transactional control delete-horizon=2027-01-02T20:57:35.821Z",
		},
		{
			"cleaned and appended",
			"000000000000016d0000003e0000000002e51c9dda005800000002000001a2d8319394000001a2d30b351e0000000000000000003900000000000000011800ebf9b25202066b34350100",
			"records=1 LogAppendTime=2027-01-01T20:57:36.798Z..2027-01-01T20:57:36.798Z epoch=0 producer=0/57 sequence=0..2 transactional delete-horizon=2027-01-02T20:57:37.428Z",
		},
		{
			"cleaned and appended marker",
			"0000000000000002000000450000000002dfbe2b25007800000000000001a2d8317a2a000001a2d30af44800000000000000000001ffffffff000000012600c397b4520008000000010c00000000000000",
			"records=1 LogAppendTime=2027-01-01T20:57:20.200Z..2027-01-01T20:57:20.200Z epoch=0 producer=0/1 transactional control delete-horizon=2027-01-02T20:57:30.922Z",
		},
		{
			"emptied and appended",
			"0000000000000000000000310000000002b2103423000800000000ffffffffffffffff000001a2d30af309000000000000000200000000000000000000",
			"records=0 LogAppendTime=2027-01-01T20:57:19.881Z..2027-01-01T20:57:19.881Z epoch=0 producer=2/0 sequence=0..0",
		},
	} {
		out := succeed(t, c.batch, "records", "-batches", "-")
		if !strings.Contains(out, " "+c.want+" crc=right\n") {
			t.Errorf("%s: want %s:\n%s", c.name, c.want, out)
		}
	}
}
