// Policies is the proxy for the rows of package speed that need the library. It is also built in
// older checkouts, so it uses no recent names.
//
//	policies access|header LISTEN BROKER
package main

import (
	"log"
	"os"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: policies access|header LISTEN BROKER")
	}
	o := proxy.ServerOptions{Listen: os.Args[2], Bootstrap: os.Args[3:]}
	switch os.Args[1] {
	case "access":
		o.Handler = proxy.Authorize(func(_ *proxy.Session, _ fastcodec.APIKey, name layout.Name) fastcodec.ErrorCode {
			if !strings.HasPrefix(string(name.Text), "speed-") {
				return fastcodec.CodeTopicAuthorizationFailed
			}
			return 0
		})
	case "header":
		key, value := []byte("via"), []byte("gateway-1")
		add := func(_ records.Record, e *records.Edit) { e.AddHeader(key, value) }
		choose := func(rewrite.Topic) func(records.Record, *records.Edit) { return add }
		o.Edits.Records = rewrite.Records{Request: choose, Response: choose}
	default:
		log.Fatalf("unknown policy %q", os.Args[1])
	}
	s, err := proxy.NewServer(o)
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}
