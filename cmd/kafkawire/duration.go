package main

import (
	"flag"
	"time"
)

// durationVar is like fs.DurationVar, but its errors say what is wrong, such as a missing unit.
func durationVar(fs *flag.FlagSet, d *time.Duration, name string, value time.Duration, usage string) {
	*d = value
	fs.Func(name, usage, func(text string) (err error) {
		*d, err = time.ParseDuration(text)
		return err
	})
	fs.Lookup(name).DefValue = value.String()
}
