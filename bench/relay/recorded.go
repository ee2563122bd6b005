package main

import (
	"fmt"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/internal/testkit/conform"
)

// recorded returns the recorded responses of an API at a version.
func recorded(key fastcodec.APIKey, version int16) (answers [][]byte, err error) {
	captures, err := conform.Captures()
	if err != nil {
		return nil, err
	}
	for _, c := range captures {
		if c.Response() && c.Key == key && c.Version == version {
			answers = append(answers, c.Frame)
		}
	}
	if len(answers) == 0 {
		return nil, fmt.Errorf("no responses to %v v%d are recorded", key, version)
	}
	return answers, nil
}

// fetched returns the recorded Fetch responses that have records, which are repeated up to
// a size. All of them get the first addresses that were recorded.
func fetched(version int16, size int) (answers [][]byte, err error) {
	all, err := recorded(fastcodec.Fetch, version)
	if err != nil {
		return nil, err
	}
	var endpoints []fetch.ResponseNodeEndpointData
	var bodies []*fetch.ResponseData
	for _, frame := range all {
		var m fetch.Response
		_, body, err := fastcodec.ParseResponse(frame[4:], fastcodec.Fetch, version)
		if err == nil {
			err = m.Parse(body, version)
		}
		if err != nil {
			return nil, err
		}
		d := new(fetch.ResponseData)
		m.CopyTo(d)
		if len(d.NodeEndpoints) > 0 && endpoints == nil {
			endpoints = d.NodeEndpoints
		}
		if recordsIn(d) != nil {
			bodies = append(bodies, d)
		}
	}
	for _, d := range bodies {
		d.NodeEndpoints = endpoints
		for round := 0; ; round++ {
			frame, err := fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: fastcodec.Fetch, Version: version}, d)
			if err != nil {
				return nil, err
			}
			if len(frame) >= size {
				answers = append(answers, frame)
				break
			}
			records, have := recordsIn(d), len(*recordsIn(d))
			for len(*records) < have+size-len(frame) {
				*records = append(*records, (*records)[:have]...)
			}
		}
	}
	if len(answers) == 0 {
		return nil, fmt.Errorf("no records of Fetch v%d are recorded", version)
	}
	return answers, nil
}

// recordsIn returns the first records in a response, or nil if it has none.
func recordsIn(d *fetch.ResponseData) *[]byte {
	for i := range d.Topics {
		for j := range d.Topics[i].Partitions {
			if r := &d.Topics[i].Partitions[j].Records; len(*r) > 0 {
				return r
			}
		}
	}
	return nil
}
