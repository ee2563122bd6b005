// Command policy is a proxy with rules of its own: it refuses partitions of Produce requests
// whose records lack the header schema-id, adds the header gateway to all others, and logs
// who connects.
//
//	go run ./examples/policy [-listen 127.0.0.1:19092] [-bootstrap 127.0.0.1:9092]
package main

import (
	"flag"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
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
	o.Handler.HandleRequest(fastcodec.Produce, requireSchema)
	o.Handler.HandleRequest(fastcodec.Metadata, logClient)
	o.Edits.Records.Request = addHeader
	s, err := proxy.NewServer(o)
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}

// requireSchema refuses partitions with records that have no schema.
func requireSchema(r *proxy.Request) {
	var req produce.Request
	if r.Parse(&req) != nil {
		return
	}
	reader := records.Reader{Strict: true} // refuses compression that Kafka can't read
	defer reader.Release()
	for p := range req.Partitions() {
		valid := true
		for reader.Open(p.Records()); reader.Next(); {
			_, ok := reader.Record().Headers().Last("schema-id")
			valid = valid && ok
		}
		if !valid || reader.Err() != nil {
			r.RefusePartition(r.TopicName(p.Topic(), p.TopicID()), p.Partition(), fastcodec.CodeInvalidRecord)
		}
	}
}

// addHeader is called for each topic, and the function that it returns for each record.
func addHeader(rewrite.Topic) func(records.Record, *records.Edit) {
	return func(_ records.Record, e *records.Edit) {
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
