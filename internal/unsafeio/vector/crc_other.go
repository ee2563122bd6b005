//go:build !amd64 || kafkawiresafe

package vector

import "hash/crc32"

var fastChecksum = false

func fold(state uint32, p []byte) uint32 { return ^crc32.Update(^state, castagnoli, p) }
