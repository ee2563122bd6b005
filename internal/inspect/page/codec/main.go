//go:build js && wasm

// Codec draws pasted bytes in a browser. A page of the atlas runs it once for each text: it
// takes the text out of the global variable pasted, and puts the page or an error there.
package main

import (
	"cmp"
	"errors"
	"strings"
	"syscall/js"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
	"github.com/kafkawire/kafkawire/internal/inspect/identify"
	"github.com/kafkawire/kafkawire/internal/inspect/page"
)

func main() {
	pasted := js.Global().Get("pasted")
	var text strings.Builder
	if err := draw(&text, []byte(pasted.Get("text").String())); err != nil {
		pasted.Set("error", err.Error())
		return
	}
	pasted.Set("page", text.String())
}

func draw(w *strings.Builder, text []byte) error {
	reader := identify.Reader{Known: identify.Known{Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}}
	rest, err := identify.Decode(text)
	if err = cmp.Or(err, identify.CheckProtocol(rest)); err != nil {
		return err
	}
	var frames []page.Frame
	var topics fastcodec.TopicNames
	for rest = reader.WithSize(rest); len(rest) > 0 && len(frames) < page.MaxFrames; {
		var f *capture.Frame
		f, rest = reader.Next(rest)
		f.Topics = &topics
		if frames, err = page.Append(frames, f); err != nil {
			return err
		}
	}
	if len(frames) == 0 {
		return errors.New("no frame")
	}
	return page.Frames(w, frames, len(rest) > 0)
}
