// Batchworker is started by ../batches.go, which says what it does. It is also built in other
// checkouts, so it uses no recent names of the library.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/records"
)

// A set has batches of one codec, and their records.
type set struct {
	codec   records.Codec
	batches [][]byte
	records [][]record
}

type record struct {
	timestamp  int64
	key, value []byte
	headers    []records.Header
}

// A job goes through a set once. It returns the sum of what it reads, or passes each batch that
// it writes to emit.
type job func(emit func(batch []byte)) uint64

// libraries has functions that return the jobs for a set, by name.
var libraries = map[string]func(set) map[string]job{"kafkawire": kafkawireJobs, "franz-go": franzJobs}

// The header that the job edit adds.
const headerKey, headerValue = "x-origin", "gateway-eu-1"

func main() { // batchworker LIBRARY DIR
	library, dir := libraries[os.Args[1]], os.Args[2]
	sets := map[string]map[string]job{}
	discard := func([]byte) {}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		command, argument, name := words[0], words[1], words[2]
		var answer uint64
		switch command {
		case "load":
			sets[name] = library(load(filepath.Join(dir, name), argument))
		case "save":
			var all []byte
			sets[name][argument](func(batch []byte) { all = append(all, batch...) })
			must(os.WriteFile(filepath.Join(dir, "saved"), all, 0o644))
		case "allocations":
			do := sets[name][argument]
			answer = allocations(func() { do(discard) })
		default:
			n, err := strconv.Atoi(argument)
			must(err)
			do := sets[name][command]
			for range n {
				answer = do(discard)
			}
		}
		fmt.Println(answer)
	}
}

// allocations returns the fewest allocations in some calls of f. A garbage collection that is
// still under way empties the pools, and the next call refills them.
func allocations(f func()) uint64 {
	fewest := testing.AllocsPerRun(1, f)
	for try := 0; try < 4 && fewest > 0; try++ {
		fewest = min(fewest, testing.AllocsPerRun(1, f))
	}
	return uint64(fewest)
}

// load reads a file of batches.
func load(file, codec string) (s set) {
	for s.codec.String() != codec {
		s.codec++
		if s.codec > records.Zstd {
			must(errors.New("unknown codec " + codec))
		}
	}
	field, err := os.ReadFile(file)
	must(err)
	batches := records.Batches(field)
	for batches.Next() {
		size := batches.Batch().Size()
		s.batches, field = append(s.batches, field[:size]), field[size:]
		s.records = append(s.records, decode(batches.Batch()))
	}
	must(batches.Err())
	return s
}

// decode returns the records of a batch. Their bytes lie in one array, as those of a request do.
func decode(batch records.Batch) (all []record) {
	var r records.Reader
	defer r.Release()
	size := 0
	for r.OpenBatch(batch); r.Next(); {
		x := r.Record()
		size += len(x.Key()) + len(x.Value())
		for key, value := range x.Headers().All() {
			size += len(key) + len(value)
		}
	}
	array := make([]byte, 0, size)
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		array = append(array, b...)
		return array[len(array)-len(b):]
	}
	for r.OpenBatch(batch); r.Next(); {
		x := r.Record()
		d := record{timestamp: x.Timestamp(), key: keep(x.Key()), value: keep(x.Value())}
		for key, value := range x.Headers().All() {
			d.headers = append(d.headers, records.Header{Key: keep(key), Value: keep(value)})
		}
		all = append(all, d)
	}
	must(r.Err())
	return all
}

// recordSum stands for a record in the result of reading.
func recordSum(offset, timestamp int64, key, value []byte, headers int) uint64 {
	return uint64(offset+timestamp) + uint64(len(key)+len(value)+headers) + uint64(value[len(value)-1])
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
