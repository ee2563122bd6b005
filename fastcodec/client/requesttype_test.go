package client

import (
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
)

func TestChoiceOfAVersionVisitsNoPartition(t *testing.T) {
	name, id := []byte("orders"), fastcodec.UUID{Lo: 7}
	fetchOf := func(name []byte, id fastcodec.UUID) *fetch.RequestData {
		d := fetch.NewRequestData()
		d.AddPartition(name, id, 0)
		return &d
	}
	var records produce.RequestData
	records.AddPartition(name, fastcodec.UUID{}, 0)
	for _, test := range []struct {
		req           fastcodec.Appender
		highest, want int16
	}{
		{fetchOf(name, id), 18, 18},
		{fetchOf(name, fastcodec.UUID{}), 18, 12},
		{fetchOf(name, fastcodec.UUID{}), 12, 12},
		{&records, 13, 12},
	} {
		kind, err := typeOf(test.req)
		if err != nil {
			t.Fatal(err)
		}
		version, o := kind.best(test.req, kind.versions&between(0, test.highest))
		if version != test.want {
			t.Errorf("%T up to v%d: v%d, want v%d", test.req, test.highest, version, test.want)
		}
		for _, topics := range kind.fields {
			for _, f := range topics.nested {
				if f.IsPartitions() && f.atRisk&o.examined != 0 {
					t.Errorf("%T up to v%d: %s is visited for %v", test.req, test.highest, f.GoName, f.atRisk&o.examined)
				}
			}
		}
	}
}
