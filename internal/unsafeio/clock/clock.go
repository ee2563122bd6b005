// Package clock reads a clock that is fine enough to time a few microseconds.
//
// On Windows, time.Now advances in steps of 0.5 to 15.6 ms, so this package reads the
// performance counter there, as package testing does. With the build tag kafkawiresafe it doesn't.
package clock

import "time"

// Now returns the time since an arbitrary moment. It never decreases.
func Now() time.Duration { return now() }
