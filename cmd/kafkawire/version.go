package main

import (
	"cmp"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

var versionCommand = command{
	name:   "version",
	short:  "print the version, and the Kafka releases covered",
	help:   "Prints the version of kafkawire, and the releases of Kafka whose messages it knows.",
	define: func(*flag.FlagSet) func(*env, []string) error { return printVersion },
}

func printVersion(e *env, args []string) error {
	if len(args) > 0 {
		return misused("version takes no arguments")
	}
	version := "(devel)"
	if info, ok := debug.ReadBuildInfo(); ok {
		version = cmp.Or(info.Main.Version, version)
	}
	releases, _ := schema.Releases()
	fmt.Fprintf(e.out, "kafkawire %s %s %s/%s\nKafka %s to %s: %d APIs\n", version, runtime.Version(), runtime.GOOS, runtime.GOARCH,
		releases[0], releases[len(releases)-1], len(slices.Collect(fastcodec.APIKeys())))
	return nil
}
