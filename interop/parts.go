// The parts of a run, each of which can run alone.

package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// A part is one check with real clients or brokers. It leaves all nodes running, or none.
type part struct {
	name  string
	nodes int // of the cluster that it needs; neighbors with the same number share one
	run   func(*interop) error
}

// parts run in this order. These test the library outside a Server:
//
//   - records sends fixed cases and mutated Records values to a real broker, and compares the broker's
//     answers with OpenProduced. It runs the code of docs/records.md there, and has Java and librdkafka
//     read built batches in every compression format. Three clients must read past emptied batches. It
//     also compares "kafkawire records" with and without kafkawiresafe.
//   - stored has groups of both protocols and transactions fill __consumer_offsets and __transaction_state.
//     Their packages must read the values that kafka-dump-log prints, and write the same bytes again.
//   - router runs Java, librdkafka and franz-go through examples/router, with idempotent and transactional
//     producers, both group protocols and read_committed, while leaders move and a broker is killed.
//   - relay runs those clients through a relay that has only a Rewriter. With NamesOnly, record functions
//     must see every name, and a refused topic must store nothing, also after the relay restarts.
//   - embedded runs those clients at their defaults through examples/relay, which it restarts. Only records
//     and commits for the denied topic may fail. It also runs them through the event loop of examples/embedding.
//   - backlog has Java, librdkafka, franz-go, sarama and kafka-go keep up with, catch up with and resume in
//     plain, transactional and compacted logs, through edits that drop, clear and enlarge records.
//   - routerfigures measures the router, and needs a quiet machine.
var parts = []part{
	{"mockbroker", 0, (*interop).mockBroker},
	{"quorumserver", 0, (*interop).quorumServer},
	{"connections", 0, (*interop).connections},
	{"sasl", nodes, (*interop).secure},
	{"policy", nodes, (*interop).policy},
	{"tenants", nodes, (*interop).tenants},
	{"gateway", nodes, (*interop).gateway},
	{"routerfigures", nodes, (*interop).routerFigures},
	{"router", nodes, (*interop).router},
	{"relay", nodes, (*interop).relayed},
	{"embedded", nodes, (*interop).embedded},
	{"plain", nodes, (*interop).plainRound},
	{"shifted", nodes, (*interop).shiftedRound},
	{"tls", nodes, (*interop).tlsRound},
	{"outage", nodes, (*interop).outage},
	{"ask", nodes, (*interop).ask},
	{"quorum", nodes, (*interop).quorum},
	{"records", 1, (*interop).records},
	{"stored", 1, (*interop).stored},
	{"rights", 1, (*interop).rights},
	{"backlog", 1, (*interop).backlog},
	{"volume", 1, (*interop).volume},
	{"speed", 1, (*interop).speed},
}

// partNames returns the names of all parts, separated by commas.
func partNames() string {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	return strings.Join(names, ",")
}

// chooseParts returns the parts whose names are in list, and not in skip.
func chooseParts(list, skip string) (chosen []part, err error) {
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(parts, func(p part) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no part %q; want some of %s", name, partNames())
		}
		if !slices.Contains(strings.Split(skip, ","), name) {
			chosen = append(chosen, parts[i])
		}
	}
	return chosen, nil
}

// runParts runs parts until one fails.
func (x *interop) runParts(chosen []part) error {
	defer x.useCluster(0)
	for _, p := range chosen {
		if err := x.useCluster(p.nodes); err != nil {
			return err
		}
		begun := time.Now()
		if err := p.run(x); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		fmt.Printf("part %s took %.0f s\n", p.name, time.Since(begun).Seconds())
	}
	return nil
}

// useCluster replaces the running cluster, unless it has the given number of nodes.
func (x *interop) useCluster(nodes int) error {
	if x.cluster != nil {
		if len(x.cluster.procs) == nodes {
			return nil
		}
		x.cluster.kill()
		x.cluster = nil
	}
	if nodes == 0 {
		return nil
	}
	begun := time.Now()
	dir, err := os.MkdirTemp(x.dir, "kafka-")
	if err != nil {
		return err
	}
	if x.cluster, err = startCluster(x.ctx, x.here, dir, x.certs, x.classpath, nodes); err != nil {
		return err
	}
	fmt.Printf("\ncluster %s, nodes: %d, started in %.0f s\n", x.cluster.id, nodes, time.Since(begun).Seconds())
	return nil
}
