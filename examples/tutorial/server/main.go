// Command server runs the proxy with a denied topic and a mask. It is the last step of
// docs/tutorial.md.
package main

import (
	"log"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func main() {
	if err := start(); err != nil {
		log.Fatal(err)
	}
	select {}
}

func start() error {
	o := proxy.ServerOptions{
		Listen:    "127.0.0.1:19092",
		Ports:     proxy.PortRange{Low: 19100, High: 19191},
		Bootstrap: []string{"127.0.0.1:9092"},
	}
	o.Handler = proxy.DenyTopics("payroll")
	o.Edits.Records.Response = maskCards
	s, err := proxy.NewServer(o)
	if err != nil {
		return err
	}
	return s.Start()
}

// maskCards returns the function for a topic's records, or nil to leave them alone.
func maskCards(t rewrite.Topic) func(records.Record, *records.Edit) {
	if t.Name != "cards" {
		return nil
	}
	return func(r records.Record, e *records.Edit) {
		if len(r.Value()) > 0 {
			e.ReplaceValue([]byte("****"))
		}
	}
}
