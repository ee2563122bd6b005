package main

import (
	"encoding/hex"
	"errors"
	"flag"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/input"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
)

var encodeCommand = command{
	name:     "encode",
	synopsis: "FILE",
	short:    "turn JSON lines back into frames",
	help: `Reads JSON lines as "kafkawire json" prints them, and prints each frame in hex on a
line of its own. The objects can also be indented or in an array, and have up to 512 MiB
each. FILE can be gzip'd or in UTF-16; "-" is standard input.

A line needs api, kind, version, header, and either body or opaque. If name and
headerVersion are there, they must be right. bodyAt is ignored, and so are the members
flavor, frame and release of vectors files. A missing tagged field gets its default.
Other missing fields, fields that the version lacks, and strings that aren't UTF-8 are
errors.

Example:

  kafkawire json -sample Heartbeat | kafkawire encode -`,
	define: func(fs *flag.FlagSet) func(*env, []string) error { return encode },
}

func encode(e *env, args []string) error {
	if len(args) != 1 {
		return misused("want one FILE of JSON lines, or - for standard input")
	}
	err := e.read(args[0], func(in *input.Input) error {
		return in.Objects(func(text []byte) error {
			f, err := layout.FrameFromJSON(text)
			if err == nil {
				e.out.Write(append(hex.AppendEncode(e.out.AvailableBuffer(), f.Data), '\n'))
			}
			return err
		})
	})
	if _, ok := errors.AsType[*identify.TextError](err); ok { // it would ask for hex or the like
		return input.At(input.Name(args[0]), input.ErrNotJSON)
	}
	return err
}
