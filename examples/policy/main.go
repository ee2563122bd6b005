// Command policy is a proxy with rules of its own: it refuses partitions of Produce requests
// whose records lack the header schema-id, adds the header gateway to all others, and logs
// who connects.
//
//	go run ./examples/policy [-listen 127.0.0.1:19092] [-bootstrap 127.0.0.1:9092]
//
// The header enlarges batches. Set message.max.bytes=8388608 on the brokers, or they refuse the
// full batches of producers with default settings. The command checks no rights: clients can do
// all that the brokers allow them. See examples/gateway for access.
package main

import (
	"flag"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

func main() {
	var o proxy.ServerOptions
	flag.StringVar(&o.Listen, "listen", "127.0.0.1:19092", "`ADDRESS` to listen at")
	bootstrap := flag.String("bootstrap", "127.0.0.1:9092", "`ADDRESS` of a broker")
	flag.Parse()
	o.Bootstrap = []string{*bootstrap}
	o.Handler = &proxy.Handler{}
	o.Handler.HandleRequest(fastcodec.Metadata, logClient)
	o.Edits.Records.Request = requireSchema
	o.Edits.Records.Strict = true // refuses compression that Kafka can't read
	// The budget is per frame. The default refuses a batch of more than 64 MiB that compresses well.
	o.Edits.Records.Budget = records.DefaultMaxDecompressed
	s, err := proxy.NewServer(o)
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}

// requireSchema is called for each topic, and the function that it returns for each record.
func requireSchema(rewrite.Topic) func(records.Record, *records.Edit) {
	return func(r records.Record, e *records.Edit) {
		if _, ok := r.Headers().Last("schema-id"); !ok {
			e.Refuse(fastcodec.CodeInvalidRecord)
			return
		}
		e.AddHeader([]byte("gateway"), []byte("policy"))
	}
}

// logClient logs who a client is, when it first asks for the cluster.
func logClient(r *proxy.Request) {
	if s := r.Session(); s.Value == nil {
		s.Value = true
		log.Printf("%v is %q, client id %q", s.RemoteAddr(), s.Principal().Name, r.ClientID())
	}
}
