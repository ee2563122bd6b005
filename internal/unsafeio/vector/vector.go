// Package vector has the assembly of the module, which is for record batches on amd64: CRC-32C
// with AVX-512, and a writer of records with AVX2. Each is used if the processor has its
// instructions. Otherwise, and under the build tag kafkawiresafe, Go code gives the same bytes.
package vector

import "strings"

// Instructions names the vector instructions in use, in a phrase that can follow "using".
func Instructions() string {
	var names []string
	if fastChecksum {
		names = append(names, "AVX-512 for checksums")
	}
	if fastRecords {
		names = append(names, "AVX2 for building batches")
	}
	if names == nil {
		return "no vector instructions"
	}
	return strings.Join(names, " and ")
}

// Without calls f as if the processor had no vector instructions. It is for tests and benchmarks:
// no other goroutine may use the package meanwhile.
func Without(f func()) {
	checksum, records := fastChecksum, fastRecords
	defer func() { fastChecksum, fastRecords = checksum, records }()
	fastChecksum, fastRecords = false, false
	f()
}
