package talk

import (
	"sync/atomic"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/internal/schema"
)

// marks holds the annotations of a request's schema that package layout doesn't expose.
type marks struct {
	timeout string // the name of the field that says how long the client waits for the response
	lists   bool   // the request asks for all groups, transactions or the like that a broker has
}

var knownMarks [maxKeys]atomic.Pointer[marks]

// marksOf returns the marks of an API's request. An unknown API has none.
func marksOf(key fastcodec.APIKey) marks {
	if key < 0 || key >= maxKeys {
		return marks{}
	}
	if m := knownMarks[key].Load(); m != nil {
		return *m
	}
	var m marks
	if api, err := schema.ByKey(int16(key)); err == nil {
		for _, message := range api.Messages {
			if message.Kind != schema.Request {
				continue
			}
			m.lists = len(message.Lists) > 0
			for _, f := range message.Root.Fields {
				if f.Timeout {
					m.timeout = f.Name
				}
			}
		}
	}
	knownMarks[key].Store(new(m))
	return m
}
