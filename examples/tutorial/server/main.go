// Command server runs the proxy with a denied topic and a mask. It is the last step of
// docs/tutorial.md.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func main() {
	s, err := newServer()
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := s.Start(); err != nil { // returns at once
		log.Fatal(err)
	}
	<-ctx.Done()
	limit, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := s.Shutdown(limit); err != nil {
		log.Fatal(err)
	}
}

func newServer() (*proxy.Server, error) {
	o := proxy.ServerOptions{
		Listen:    "127.0.0.1:19092",
		Ports:     proxy.PortRange{Low: 19100, High: 19191},
		Bootstrap: []string{"127.0.0.1:9092"},
		Handler:   proxy.DenyTopics("payroll"),
	}
	o.Edits.Records.Response = maskCards
	return proxy.NewServer(o)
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
