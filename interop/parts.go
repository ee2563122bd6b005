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

// parts run in this order. README.md says what each checks.
var parts = []part{
	{"tutorial", 0, (*interop).tutorial},
	{"mockbroker", 0, (*interop).mockBroker},
	{"quorumserver", 0, (*interop).quorumServer},
	{"connections", 0, (*interop).connections},
	{"sasl", nodes, (*interop).secure},
	{"policy", nodes, (*interop).policy},
	{"tenants", nodes, (*interop).tenants},
	{"gateway", nodes, (*interop).gateway},
	{"router", nodes, (*interop).router},
	{"relay", nodes, (*interop).relayed},
	{"embedded", nodes, (*interop).embedded},
	{"slow", nodes, (*interop).slow},
	{"plain", nodes, (*interop).plainRound},
	{"shifted", nodes, (*interop).shiftedRound},
	{"tls", nodes, (*interop).tlsRound},
	{"outage", nodes, (*interop).outage},
	{"ask", nodes, (*interop).ask},
	{"names", nodes, (*interop).names},
	{"quorum", nodes, (*interop).quorum},
	{"records", 1, (*interop).records},
	{"stored", 1, (*interop).stored},
	{"shapes", 1, (*interop).shapes},
	{"masked", 1, (*interop).masked},
	{"denials", 1, (*interop).denials},
	{"recovery", 1, (*interop).recovery},
	{"rights", 1, (*interop).rights},
	{"restarts", 1, (*interop).restarts},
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
