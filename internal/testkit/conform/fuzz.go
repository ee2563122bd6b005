package conform

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/kafkawire/kafkawire/internal/unsafeio/pages"
)

// Counts summarizes what the readers did with many inputs.
type Counts struct {
	Executions, Accepted int
	Odd                  map[string]int // accepted inputs, by the names of their Oddity
	Refused              map[string]int // by error
	Differences          int            // inputs on which two readers differ
	First                []string       // the first difference of each message
}

// maxFirst is the maximum length of Counts.First.
const maxFirst = 20

func newCounts() *Counts { return &Counts{Odd: map[string]int{}, Refused: map[string]int{}} }

func (c *Counts) add(v Verdict, err error) {
	c.Executions++
	switch {
	case err != nil:
		if c.Differences++; len(c.First) == 0 {
			c.First = append(c.First, err.Error())
		}
	case v.Accepted:
		c.Accepted++
		for _, name := range v.Odd.Names() {
			c.Odd[name]++
		}
	default:
		c.Refused[v.Err.Err.Error()]++
	}
}

func (c *Counts) join(d *Counts) {
	c.Executions += d.Executions
	c.Accepted += d.Accepted
	c.Differences += d.Differences
	for k, n := range d.Odd {
		c.Odd[k] += n
	}
	for k, n := range d.Refused {
		c.Refused[k] += n
	}
	c.First = append(c.First, d.First...)
	c.First = c.First[:min(len(c.First), maxFirst)]
}

// WriteTo writes the counts to w, one per line.
func (c *Counts) WriteTo(w io.Writer) (int64, error) {
	var b strings.Builder
	fmt.Fprintf(&b, "executions\t%d\naccepted\t%d\n", c.Executions, c.Accepted)
	for _, k := range slices.Sorted(maps.Keys(c.Odd)) {
		fmt.Fprintf(&b, "accepted, %s\t%d\n", k, c.Odd[k])
	}
	for _, k := range slices.Sorted(maps.Keys(c.Refused)) {
		fmt.Fprintf(&b, "refused, %s\t%d\n", k, c.Refused[k])
	}
	fmt.Fprintf(&b, "differences\t%d\n", c.Differences)
	for _, text := range c.First {
		fmt.Fprintf(&b, "\n%s\n", text)
	}
	n, err := io.WriteString(w, b.String())
	return int64(n), err
}

// Fuzz checks n random inputs, the same number for each message, in several goroutines. The
// same seed gives the same inputs. Each input ends at a page that can't be read. seeds are
// bodies to start from.
func Fuzz(messages []*Message, seeds map[*Message][][]byte, n int, seed uint64, workers int) *Counts {
	total, next := newCounts(), 0
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			room, free := pages.Guarded(make([]byte, maxInput))
			defer free()
			for {
				mu.Lock()
				i := next
				next++
				mu.Unlock()
				if i >= len(messages) {
					return
				}
				share := n*(i+1)/len(messages) - n*i/len(messages)
				m := messages[i]
				counts := m.fuzz(seeds[m], share, rand.New(rand.NewPCG(seed, uint64(i))), room)
				mu.Lock()
				total.join(counts)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return total
}

// fuzz checks n random inputs of one message.
func (m *Message) fuzz(seeds [][]byte, n int, r *rand.Rand, room []byte) *Counts {
	counts, u, c := newCounts(), NewMutator(m, r), m.Checker()
	for _, body := range seeds {
		u.Seed(body)
	}
	for range n {
		input := u.Next()
		body := room[len(room)-len(input):]
		copy(body, input)
		v, err := c.Check(body)
		counts.add(v, err)
		if v.Accepted && r.IntN(8) == 0 {
			u.Seed(body)
		}
	}
	return counts
}

// Seeds returns the reference data as inputs to start from, by message. Each body is also
// an input for the version before and after its own.
func Seeds(messages []*Message) (map[*Message][][]byte, error) {
	bodies := map[string][][]byte{}
	for _, file := range []string{"vectors", "data"} {
		all, err := Vectors(file)
		if err != nil {
			return nil, err
		}
		for i := range all {
			name := fmt.Sprint(all[i].MessageName(), all[i].Version)
			bodies[name] = append(bodies[name], all[i].Body())
		}
	}
	seeds := map[*Message][][]byte{}
	for _, m := range messages {
		for version := m.Version - 1; version <= m.Version+1; version++ {
			seeds[m] = append(seeds[m], bodies[fmt.Sprint(m.Schema.Name, version)]...)
		}
	}
	return seeds, nil
}
