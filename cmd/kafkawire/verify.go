package main

import (
	"flag"
	"fmt"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/check"
	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
)

var verifyCommand = command{
	name:     "verify",
	synopsis: "[-allow-opaque] FILE...",
	short:    "check the codec against reference data and recorded frames",
	help: `Checks that all frames in the files are read and written again with the same bytes. Lines of
vectors, verdicts, data and records are also compared with the results of Kafka in them.

` + inputHelp + capturesHelp + `

The last line is the result for all files:

  verify: N frames, header A, json B, from-json C, from-struct D, verdict E,
          opaque U, trailing T, failed F

  N   frames or lines read
  A   frames whose header has the expected values and is written with the same bytes
  B   bodies whose JSON has the values of the reference
  C   frames that are written from JSON with the same bytes
  D   frames that are read by a view and written from a struct with the same bytes; for
      verdicts, bodies that are written as Kafka does
  E   bodies that are accepted or refused as by Kafka
  U   frames with an unknown key or version
  T   frames with trailing bytes
  F   lines that failed a check

The line before it counts the accepted differences from Kafka:

  D1  a uvarint of more than 32 bits, or a compact length or tag count of 2^31 or more,
      is an error; Kafka drops the high bits, or reads null
  D2  a known tagged field with the wrong size is an error; Kafka ignores the size
  D3  a known tagged field that is repeated is an error; Kafka uses the last one
  D4  a known tag at a version that lacks it is kept; Kafka refuses it
  D5  a string that isn't UTF-8 is kept; Kafka replaces the invalid bytes
  D6  a body of over about a million tiny elements is an error; Kafka limits only each array.
      It is listed only if there is one. Without a verdict of Kafka, such a frame fails

Records files have a line of their own. With files of both kinds, it is the last one:

  verify: N buffers, batches A, records B, rebuilt C, failed F

  N   lines read
  A   batches that have the values of the reference, records included
  B   records that have the offset, timestamp, key, value and headers of the reference
  C   batches that are written from their header and records: with the same bytes if they
      aren't compressed, with equal records otherwise
  F   lines that failed a check, such as the number of bytes after the last batch

The first 20 failures are described. The exit code is also 1 if there are any, or if there are
opaque frames and -allow-opaque isn't given.`,
	define: func(fs *flag.FlagSet) func(*env, []string) error {
		allow := fs.Bool("allow-opaque", false, "accept frames with an unknown key or version")
		return func(e *env, args []string) error { return verifyFiles(e, args, *allow) }
	},
}

func verifyFiles(e *env, files []string, allowOpaque bool) error {
	if len(files) == 0 {
		return misused("want a FILE")
	}
	v := check.Verifier{Say: e.say}
	e.newProgress("verify", totalSize(files))
	e.eachFile(files, func(i int) {
		err := e.read(files[i], func(in *input.Input) error {
			e.complain(v.Read(in))
			return nil
		})
		if e.complain(err); err != nil {
			v.Fail()
		}
	})
	e.bar.clear()
	if opaque := v.Report(e.out); opaque > 0 && !allowOpaque && !e.failed {
		return fmt.Errorf("%s of unknown key or version; -allow-opaque lets them pass", count(opaque, "frame"))
	}
	return nil
}
