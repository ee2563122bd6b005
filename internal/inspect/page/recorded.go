package page

import (
	"cmp"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/internal/inspect/capture"
)

// exchange is a recorded request with its response.
type exchange struct {
	version     int16
	frames      [2][]byte
	bodies      [2][]byte
	correlation int32
	client      []byte // its id
	origin      string
	shows       int // see count
}

// origins says who made the captures whose names aren't those of clients.
var origins = map[string]string{
	"acks0-pipelining": "a Java producer", "java-compressions": "a Java producer", "three-nodes": "a Java client", "java-admin": "a Java admin client",
}

// recorded returns the exchange that shows the most of each API, from the captures that are part
// of the program.
func recorded() (examples, error) {
	type call struct {
		conn        int
		correlation int32
	}
	best, requests := examples{}, map[call]exchange{}
	return best, capture.EachRecorded(func(name string, f *capture.Frame) error {
		conn, payload := f.Line.Int("conn"), f.Data[fastcodec.SizePrefix:]
		if !f.Response {
			h, body, err := fastcodec.ParseRequest(payload)
			name = strings.TrimSuffix(name, ".jsonl.gz")
			requests[call{conn, h.CorrelationID()}] = exchange{version: f.Version, frames: [2][]byte{f.Data}, bodies: [2][]byte{body},
				correlation: h.CorrelationID(), client: h.ClientID(), origin: cmp.Or(origins[name], name)}
			return err
		}
		h, body, err := fastcodec.ParseResponse(payload, f.Key, f.Version)
		e := requests[call{conn, h.CorrelationID()}]
		e.frames[1], e.bodies[1] = f.Data, body
		e.count(f.Key)
		if e.shows > best[f.Key].shows {
			best[f.Key] = e
		}
		return err
	})
}

// mostShown is the most nodes of an exchange that a reader wants to see.
const mostShown = 130

// count counts the different fields that have a value. A newer version counts for the
// exchange, and nodes beyond mostShown count against it.
func (e *exchange) count(key fastcodec.APIKey) {
	fields := map[string]bool{}
	total := 0
	for i, data := range e.frames {
		nodes, _, err := layout.Frame{Data: data, Response: i == 1, Key: key, Version: e.version}.Nodes()
		if err != nil {
			return
		}
		total += len(nodes)
		for _, n := range nodes {
			if n.Value != 0 && !n.Null || n.Kind == layout.UUID {
				var path strings.Builder
				for _, step := range n.Path {
					path.WriteString(step.Name + ".")
				}
				fields[path.String()+n.Name] = true
			}
		}
	}
	e.shows = 10000 + 4*(len(fields)+int(e.version)) - max(0, total-mostShown)
}
