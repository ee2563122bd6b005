//go:build !windows || kafkawiresafe

package clock

import "time"

var start = time.Now()

func now() time.Duration { return time.Since(start) }
