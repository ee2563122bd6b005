//go:build !amd64 || kafkawiresafe || race

package vector

// The race detector sees no accesses by assembly, so it gets the caller's Go code, too.
var fastRecords = false

// PutRecord writes nothing in this build, and returns 0.
func PutRecord[H ~struct{ Key, Value []byte }](dst []byte, attributes int8, offsetDelta int32, timestampDelta int64, key, value []byte, headers []H) int {
	return 0
}
