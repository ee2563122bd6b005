// The table of clients and scenarios.

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"

	"github.com/twmb/franz-go/pkg/kadm"
)

type table struct {
	mu      sync.Mutex
	clients []string
	cells   map[[2]string]bool
	details []string          // of what failed
	streams map[string]string // what clients say of their streams
}

// lacking are the scenarios that a client has no means for.
var lacking = map[string][]string{
	"tools": {"stream"}, "franz": {"consumer", "share"}, "sarama": {"consumer", "share"}, "python": {"consumer", "share"}, "librdkafka": {"share"},
}

func newTable(clients []string) *table {
	return &table{clients: clients, cells: map[[2]string]bool{}, streams: map[string]string{}}
}

func (t *table) set(client, scenario string, ok bool, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := [2]string{client, scenario}
	if was, there := t.cells[at]; !there || was {
		t.cells[at] = ok
	}
	if ok && scenario == "stream" {
		t.streams[client] = detail
	}
	if !ok {
		t.details = append(t.details, fmt.Sprintf("%s, %s: %s", client, scenario, detail))
	}
}

func (t *table) passed() bool { return t.require(scenarios...) == nil }

// require returns an error if anything has failed, or a client hasn't run one of the scenarios.
func (t *table) require(scenarios ...string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.details) > 0 {
		return errors.New(strings.Join(t.details, "\n"))
	}
	for _, c := range t.clients {
		for _, s := range scenarios {
			if _, ran := t.cells[[2]string{c, s}]; !ran && !slices.Contains(lacking[c], s) {
				return fmt.Errorf("%s didn't run %s", c, s)
			}
		}
	}
	return nil
}

// count compares what clients say of their streams with the topics, and prints the sum.
func (t *table) count(ctx context.Context, a *kadm.Client, prefix string) error {
	total, pauses := int64(0), []string(nil)
	for client, said := range t.streams {
		var acknowledged int64
		var pause float64
		fmt.Sscan(said, &acknowledged, &pause)
		topic := prefix + "-" + client + "-stream"
		have, err := sizes(ctx, a, []string{topic})
		if err != nil {
			return err
		}
		if have[topic] != acknowledged {
			t.set(client, "stream", false, fmt.Sprintf("%d records acknowledged, and the topic has %d", acknowledged, have[topic]))
		}
		total += acknowledged
		pauses = append(pauses, fmt.Sprintf("%s %.1f s", client, pause))
	}
	slices.Sort(pauses)
	fmt.Printf("%d records acknowledged, longest pauses: %s\n", total, strings.Join(pauses, ", "))
	return nil
}

// String is the table, with what failed below it.
func (t *table) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "client\t"+strings.Join(scenarios, "\t"))
	for _, c := range t.clients {
		fmt.Fprint(w, c)
		for _, s := range scenarios {
			cell := "-"
			if ok, ran := t.cells[[2]string{c, s}]; ran {
				if cell = "ok"; !ok {
					cell = "FAIL"
				}
			} else if !slices.Contains(lacking[c], s) {
				cell = "DIDN'T RUN"
			}
			fmt.Fprint(w, "\t"+cell)
		}
		fmt.Fprintln(w)
	}
	w.Flush()
	b.WriteString(legend)
	for _, d := range t.details {
		b.WriteString("\n  " + d)
	}
	return b.String()
}
