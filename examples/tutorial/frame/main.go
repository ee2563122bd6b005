// Command frame writes a request and reads it again. It is the first step of docs/tutorial.md.
package main

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
)

func main() {
	if err := write(); err != nil {
		log.Fatal(err)
	}
}

func write() error {
	req := describequorum.NewRequestData() // a struct
	req.AddPartition([]byte("demo"), 0)
	h := fastcodec.RequestHeaderData{Key: fastcodec.DescribeQuorum, Version: 2}

	var e fastcodec.Encoder
	defer e.Release()
	if err := e.Request(&h, &req); err != nil {
		return err
	}
	fmt.Printf("%x\n", e.Bytes())
	return read(e.Bytes())
}

func read(frame []byte) error {
	h, body, err := fastcodec.ParseRequest(frame[fastcodec.SizePrefix:])
	if err != nil {
		return err
	}
	var req describequorum.Request // a view
	if err := req.Parse(body, h.Version()); err != nil {
		return err
	}
	for p := range req.Partitions() {
		fmt.Printf("%v for topic %s, partition %d\n", h.Key(), p.Topic(), p.Partition())
	}
	return nil
}
