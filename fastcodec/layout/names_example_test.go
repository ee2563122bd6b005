package layout_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetcommit"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// List what requests refer to, with the same code for every API.
func ExampleMessage_Names() {
	printNames := func(key fastcodec.APIKey, version int16, body []byte) error {
		m, err := layout.For(key, false, version)
		if err != nil {
			return err
		}
		for name, err := range m.Names(body) {
			if err != nil {
				return err
			}
			// A policy must look at name.Match and name.ID, too: name.Text can be nil.
			fmt.Printf("%v: %v\n", key, name)
		}
		return nil
	}

	commit := offsetcommit.NewRequestData()
	commit.GroupID = []byte("billing")
	commit.AddPartition([]byte("orders"), fastcodec.UUID{}, 0).CommittedOffset = 25
	allTopics := metadata.NewRequestData()
	allTopics.Topics = nil
	for _, req := range []fastcodec.Appender{&commit, &allTopics} {
		body, err := req.AppendTo(nil, 9)
		if err != nil {
			log.Fatal(err)
		}
		if err := printNames(req.APIKey(), 9, body); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// OffsetCommit: group "billing"
	// OffsetCommit: topic "orders"
	// Metadata: any topic
}
