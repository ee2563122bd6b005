package api_test

import (
	"bytes"
	"reflect"
	"slices"
	"sync"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetchsnapshot"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

// serve refills d with one partition that has the stored batches.
func serve(d *fetch.ResponseData, stored [][]byte) *fetch.ResponsePartitionData {
	d.Reset()
	p := d.AddPartition([]byte("t"), noID, 0)
	p.BorrowRecords(stored)
	return p
}

// checkSent writes a response with the partition, which must have the stored batches.
func checkSent(t *testing.T, p fetch.ResponsePartitionData, stored [][]byte) bool {
	t.Helper()
	d := fetch.ResponseData{Topics: []fetch.ResponseTopicData{{Partitions: []fetch.ResponsePartitionData{p}}}}
	body, err := d.AppendTo(nil, 12)
	if err != nil || !bytes.Contains(body, slices.Concat(stored...)) {
		t.Errorf("the response lacks its records; error %v", err)
		return false
	}
	return true
}

func TestJoinedRecordsOutliveARefill(t *testing.T) {
	var first, second fetch.ResponseData
	ours, theirs := batches(2, 'a'), batches(2, 'x')
	kept := *serve(&first, ours)
	serve(&first, nil)
	serve(&second, theirs)
	serve(&first, theirs)
	checkSent(t, kept, ours)
	checkSent(t, fetch.ResponsePartitionData{Records: kept.Records}, ours)
}

func TestAnotherGoroutineWritesJoinedRecords(t *testing.T) {
	type job struct {
		partition fetch.ResponsePartitionData
		stored    [][]byte
	}
	jobs := make(chan job)
	var wg sync.WaitGroup
	wg.Go(func() {
		ok := true
		for j := range jobs {
			ok = ok && checkSent(t, j.partition, j.stored)
		}
	})
	var d fetch.ResponseData
	for i := range 2000 {
		stored := batches(2, 'a'+byte(i%20))
		jobs <- job{*serve(&d, stored), stored}
	}
	close(jobs)
	wg.Wait()
}

// An unexported field would break unkeyed literals, and make go-cmp panic.
func TestPartitionsWithRecordsHaveOnlyExportedFields(t *testing.T) {
	for _, partition := range []reflect.Type{
		reflect.TypeFor[fetch.ResponsePartitionData](),
		reflect.TypeFor[fetchsnapshot.ResponsePartitionData](),
		reflect.TypeFor[sharefetch.ResponsePartitionData](),
	} {
		for _, field := range reflect.VisibleFields(partition) {
			if !field.IsExported() {
				t.Errorf("%v has the field %s", partition, field.Name)
			}
		}
	}
}

func TestBorrowRecordsAllocatesOnlyToJoin(t *testing.T) {
	if testenv.Race {
		t.Skip("the race detector makes slices.Concat allocate twice")
	}
	log := []byte("onetwo")
	for name, c := range map[string]struct {
		stored [][]byte
		want   int
	}{
		"none":     {nil, 0},
		"one":      {batches(1, 0), 0},
		"adjacent": {[][]byte{log[:3], log[3:]}, 0},
		"clipped":  {[][]byte{log[:3:3], log[3:]}, 1},
		"apart":    {batches(3, 0), 1},
	} {
		var p fetch.ResponsePartitionData
		if n := testenv.Allocations(100, func() { p.BorrowRecords(c.stored) }); n != 100*c.want {
			t.Errorf("%s: %d allocations in 100 calls, want %d per call", name, n, c.want)
		}
	}
}
