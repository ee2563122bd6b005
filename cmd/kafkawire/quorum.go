package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/cmd/kafkawire/internal/quorum"
)

var quorumCommand = command{
	name:     "quorum",
	synopsis: "-bootstrap HOST:PORT [FLAGS]",
	short:    "show and check the metadata quorum of a live cluster",
	help: `Prints the leader, epoch, high watermark and id of a KRaft cluster, and a row per voter and
observer. Any broker or controller will do. Times are by the leader's clock. All addresses that
answer must agree on the cluster id, the leader and the voters. If half of them or more don't
answer, the quorum must have a node for each address.

With -check, -json or -watch, a node counts only after it was seen to catch up again, so one
that has just stopped never does. -check exits with 0 only if the addresses agree and a
majority of the voters counts before -timeout ends. Before a restart of node 2, ask:

  kafkawire quorum -bootstrap localhost:9092 -check -without 2

With -json, each report has the members healthy and summary. If a leader answered, it also has
the arrays voters and observers. There an unknown offset or timestamp is -1, and an unknown lag
or age is null.

` + configHelp,
	define: func(fs *flag.FlagSet) func(*env, []string) error {
		var q quorumFlags
		q.define(fs)
		fs.BoolVar(&q.json, "json", false, "print a line of JSON")
		fs.BoolVar(&q.check, "check", false, "exit with 1 unless the addresses are one quorum, and a majority of the voters is caught up")
		fs.Func("without", "-check as if node `ID` were stopped; may be repeated", q.addWithout)
		durationVar(fs, &q.maxAge, "max-age", quorum.FetchTimeout, "a voter counts if it was caught up less than `DURATION` ago")
		fs.BoolVar(&q.watch, "watch", false, "repeat until interrupted, also after errors")
		durationVar(fs, &q.interval, "interval", time.Second, "with -watch, pause for `DURATION`")
		return q.run
	},
}

type quorumFlags struct {
	target
	json, check, watch bool
	without            []int32
	maxAge, interval   time.Duration
}

func (q *quorumFlags) addWithout(list string) error {
	for text := range strings.SplitSeq(list, ",") {
		id, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
		if err != nil {
			return misused("want a node id")
		}
		q.without = append(q.without, int32(id))
	}
	return nil
}

func (q *quorumFlags) run(e *env, args []string) error {
	switch {
	case len(args) > 0:
		return misused("unexpected argument %q", args[0])
	case q.watch && q.check:
		return misused("-watch never exits, so it excludes -check")
	case q.maxAge < time.Millisecond || q.interval < time.Millisecond:
		return misused("-max-age and -interval must be at least 1ms")
	}
	config, err := q.load(e)
	if err != nil {
		return err
	}
	q.check = q.check || len(q.without) > 0 && !q.watch
	cluster := &quorum.Cluster{Addresses: config.Bootstrap, Options: config.Options, Timeout: q.timeout, MaxAge: q.maxAge}
	for ; q.watch; time.Sleep(q.interval) {
		if !q.json {
			fmt.Fprintf(e.out, "\n%s\n", time.Now().Format(time.DateTime))
		}
		if err := q.report(e, cluster); err != nil {
			e.complain(err)
		}
		if err := e.out.Flush(); err != nil {
			return err
		}
	}
	return q.report(e, cluster)
}

func (q *quorumFlags) report(e *env, cluster *quorum.Cluster) (err error) {
	var line struct {
		*quorum.State
		Healthy bool   `json:"healthy"`
		Summary string `json:"summary"`
	}
	confirm := q.check || q.json || q.watch // a plain table is wanted at once
	if confirm {
		line.State, err = cluster.Check(context.Background(), q.without)
	} else {
		line.State, err = cluster.Describe(context.Background())
	}
	if err == nil {
		line.Summary, err = line.Judge(q.without)
	}
	if line.Healthy = err == nil; !line.Healthy {
		line.Summary = err.Error()
	} else if !confirm {
		line.Summary += "\nunconfirmed: a node that has just stopped still looks caught up; -check tells"
	}
	if !q.check && line.State != nil {
		err = nil // the summary has the verdict
	}
	if q.json {
		json.NewEncoder(e.out).Encode(line) // Flush reports errors
	} else if line.State != nil {
		printQuorum(e, line.State)
		if err == nil {
			fmt.Fprintf(e.out, "\n%s\n", line.Summary)
		}
	}
	return err
}

func printQuorum(e *env, s *quorum.State) {
	known := func(n *int64, unit string) string {
		if n == nil || *n < 0 {
			return "unknown"
		}
		return fmt.Sprint(*n, unit)
	}
	fmt.Fprintf(e.out, "leader %d, epoch %d, high watermark %s\n", s.LeaderID, s.LeaderEpoch, known(&s.HighWatermark, ""))
	if s.ClusterID != "" {
		fmt.Fprintf(e.out, "cluster %s\n", printable(s.ClusterID))
	}
	if errors.Is(s.Disagreement, quorum.ErrTooSmall) {
		fmt.Fprintf(e.out, "as %s reports it; %v\n", printable(s.Source), quorum.ErrTooSmall)
	} else if s.Disagreement != nil {
		fmt.Fprintf(e.out, "as %s reports it; the addresses are not one quorum\n", printable(s.Source))
	}
	if len(s.Unanswered) > 0 {
		fmt.Fprintf(e.out, "no answer from %s\n", printable(strings.Join(s.Unanswered, ", ")))
	}
	fmt.Fprintln(e.out)
	t := newTable("node>", "role", "log end>", "lag>", "last fetch>", "last caught up>", "caught up", "endpoints")
	replicas, rows := slices.Concat(s.Voters, s.Observers), map[int32]int{}
	for _, r := range replicas {
		rows[r.ID]++
	}
	for _, r := range replicas {
		node := fmt.Sprint(r.ID)
		if rows[r.ID] > 1 && r.DirectoryID != "" {
			node += " (directory " + r.DirectoryID + ")"
		}
		caughtUp := "no"
		if r.CaughtUp {
			caughtUp = "yes"
		} else if r.Unconfirmed || !s.HasTimes() {
			caughtUp = "unknown"
		}
		t.add(node, r.Role, known(&r.LogEndOffset, ""), known(r.Lag, ""), known(r.LastFetchAgeMs, " ms ago"),
			known(r.LastCaughtUpAgeMs, " ms ago"), caughtUp, printable(strings.Join(r.Endpoints, ",")))
	}
	t.write(e.out)
}
