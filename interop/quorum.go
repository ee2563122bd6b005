//go:build linux

// kafkawire quorum beside Kafka's MetadataQuorumCommand, while nodes are stopped.

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

const quorumTool = "org.apache.kafka.tools.MetadataQuorumCommand"

// quorumState is the output of quorum -json.
type quorumState struct {
	LeaderID, LeaderEpoch, HighWatermark int64
	Voters                               []quorumVoter
}

type quorumVoter struct {
	ID, LogEndOffset, Lag                     int64
	LastFetchTimestamp, LastCaughtUpTimestamp int64
	DirectoryID, Role                         string
	CaughtUp                                  bool
}

// quorum ends with a cluster that has no majority, so it discards it.
func (x *interop) quorum() error {
	defer x.useCluster(0)
	begun := time.Now()
	box, err := x.startTools(io.Discard)
	if err != nil {
		return err
	}
	defer box.end()
	controllers := strings.Join(x.cluster.addresses(quorumPort), ",")
	kill := func(n int) { x.cluster.procs[n].end(0); x.cluster.procs[n] = nil }

	leader, err := x.quorumAgrees(box, "healthy")
	if err != nil {
		return err
	}
	if err := errors.Join(x.quorumSpeed(), x.quorumExample(leader), x.controlRecordsAgree(box, leader)); err != nil {
		return err
	}
	follower := (leader + 1) % nodes
	frozen := x.cluster.procs[follower].cmd.Process
	if err := frozen.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	if _, err := x.runCommand("quorum", "-bootstrap", controllers, "-check"); err != nil {
		return err
	}
	if err := frozen.Signal(syscall.SIGCONT); err != nil {
		return err
	}
	if leader, err = x.quorumAgrees(box, "a follower was frozen"); err != nil {
		return err
	}
	follower = (leader + 1) % nodes
	kill(follower) // its last fetch is still recent
	if err := x.commandFails("no majority", "quorum", "-bootstrap", controllers, "-check", "-without", fmt.Sprint(leader+1), "-max-age", "1m", "-timeout", "3s"); err != nil {
		return err
	}
	if _, err := x.quorumAgrees(box, "a follower stopped"); err != nil {
		return err
	}
	if err := x.cluster.start(x.here, follower); err != nil {
		return err
	}
	if leader, err = x.quorumAgrees(box, "the follower is back"); err != nil {
		return err
	}
	kill(leader)
	if leader, err = x.quorumAgrees(box, "the leader stopped"); err != nil {
		return err
	}
	kill(leader)
	for _, address := range x.runningAddresses() {
		asked := time.Now()
		if err := x.commandFails("no majority", "quorum", "-bootstrap", address, "-check", "-timeout", "2s"); err != nil {
			return err
		}
		if took := time.Since(asked); took > 4*time.Second {
			return fmt.Errorf("%s: -timeout 2s took %v", address, took)
		}
	}
	fmt.Printf("\nquorum: no majority reported at the last broker and controller, %.0f s in all\n", time.Since(begun).Seconds())
	return nil
}

// runningAddresses returns the controller and then the broker of each running node.
func (x *interop) runningAddresses() (all []string) {
	for n, p := range x.cluster.procs {
		if p != nil {
			all = append(all, x.cluster.addresses(quorumPort)[n], x.cluster.addresses(brokerPort)[n])
		}
	}
	return all
}

// quorumAgrees waits until every broker and controller shows exactly the running nodes as
// caught up, and Kafka's tool shows the same state. It returns the index of the leader.
func (x *interop) quorumAgrees(box *toolbox, situation string) (leader int, err error) {
	addresses := x.runningAddresses()
	var last error // of the last attempt; an election in between spoils one
	err = until(x.ctx, situation, func(context.Context) (bool, error) {
		var before quorumState
		for _, address := range addresses {
			if before, last = x.quorumAt(address); last != nil {
				return false, last
			}
		}
		leader = int(before.LeaderID) - 1
		last = x.compareQuorum(box, before, x.cluster.addresses(quorumPort)[leader])
		return last == nil, last
	})
	if err != nil {
		return 0, err
	}
	spare := max(slices.Index(x.cluster.procs, nil), 0) // a stopped node, or any if all run
	all := slices.Concat(x.cluster.addresses(quorumPort), x.cluster.addresses(brokerPort))
	out, err := x.runCommand("quorum", "-bootstrap", strings.Join(all, ","), "-check", "-without", fmt.Sprint(spare+1))
	fmt.Printf("\nquorum agrees with Kafka's tool: %s\n%s", situation, out)
	return leader, err
}

func (x *interop) quorumAt(address string) (s quorumState, err error) {
	out, err := x.runCommand("quorum", "-bootstrap", address, "-json")
	if err == nil {
		err = json.Unmarshal(out, &s)
	}
	if err == nil && !slices.EqualFunc(s.Voters, x.cluster.procs, func(v quorumVoter, p *process) bool { return v.CaughtUp == (p != nil) }) {
		err = fmt.Errorf("%s: the voters that are caught up aren't the running ones: %s", address, out)
	}
	return s, err
}

var quorumStatus = regexp.MustCompile(`LeaderId:\s+\d+\s+LeaderEpoch:\s+\d+\s+HighWatermark:\s+\d+`)

// compareQuorum checks that the tool's figures lie between ours from before and after it ran:
// the log grows even while the cluster is idle.
func (x *interop) compareQuorum(box *toolbox, before quorumState, controller string) error {
	status, _, err1 := box.run("", quorumTool, "--bootstrap-controller", controller, "describe", "--status")
	rows, _, err2 := box.run("", quorumTool, "--bootstrap-controller", controller, "describe", "--replication")
	after, err3 := x.quorumAt(controller)
	var tool quorumState
	_, err4 := fmt.Sscan(string(quorumStatus.Find(status)), new(string), &tool.LeaderID, new(string), &tool.LeaderEpoch, new(string), &tool.HighWatermark)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}
	rises := func(values ...int64) bool { return slices.IsSorted(values) }
	same := tool.LeaderID == before.LeaderID && tool.LeaderEpoch == before.LeaderEpoch && rises(before.HighWatermark, tool.HighWatermark, after.HighWatermark)
	for row := range strings.Lines(string(rows)) {
		var v quorumVoter
		if _, err := fmt.Sscan(row, &v.ID, &v.DirectoryID, &v.LogEndOffset, &v.Lag, &v.LastFetchTimestamp, &v.LastCaughtUpTimestamp, &v.Role); err != nil {
			continue // the heading
		}
		tool.Voters = append(tool.Voters, v)
		b, a := before.Voters[v.ID-1], after.Voters[v.ID-1]
		same = same && v.DirectoryID == b.DirectoryID && strings.EqualFold(v.Role, b.Role) &&
			rises(b.LogEndOffset, v.LogEndOffset, a.LogEndOffset) &&
			(v.LogEndOffset < 0 || rises(b.Lag, v.Lag, a.Lag)) && // the tool takes an unknown offset for a number
			rises(b.LastFetchTimestamp, v.LastFetchTimestamp, a.LastFetchTimestamp) &&
			rises(b.LastCaughtUpTimestamp, v.LastCaughtUpTimestamp, a.LastCaughtUpTimestamp)
	}
	if !same || len(tool.Voters) != nodes {
		return fmt.Errorf("ours before: %+v\nKafka's tool: %+v\nours after: %+v", before, tool, after)
	}
	return nil
}

var (
	dumpedControl = regexp.MustCompile(`(?m)^\| offset: (\d+) .* (?:LeaderChange:|KRaft\w+|Snapshot\w+) (\{.*)$`)
	listedControl = regexp.MustCompile(`(?m)^  record offset=(\d+) .* control=.* value=\w+ v0 (\{.*)$`)
)

// controlRecordsAgree compares the control records in a node's metadata log and snapshots with
// those that kafka-dump-log prints.
func (x *interop) controlRecordsAgree(box *toolbox, node int) error {
	dir := filepath.Join(x.cluster.home(node), "data", "__cluster_metadata-0")
	for _, name := range []string{"00000000000000000000.log", "00000000000000000000-0000000000.checkpoint"} {
		file := filepath.Join(dir, name)
		theirs, _, err1 := box.run("", "org.apache.kafka.tools.DumpLogSegments", "--cluster-metadata-decoder", "--files", file)
		ours, err2 := x.runCommand("records", file)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		want, got := dumpedControl.FindAllStringSubmatch(string(theirs), -1), listedControl.FindAllStringSubmatch(string(ours), -1)
		if len(want) < 3 || !slices.EqualFunc(got, want, func(a, b []string) bool { return slices.Equal(a[1:], b[1:]) }) {
			return fmt.Errorf("%s: control records %q, want %q", name, got, want)
		}
	}
	return nil
}

// quorumSpeed compares the best of some runs of each whole process.
func (x *interop) quorumSpeed() error {
	address := x.cluster.addresses(brokerPort)[0]
	ours, theirs := time.Hour, time.Hour
	for range 3 {
		begun := time.Now()
		if out, err := java(x.ctx, x.here, x.classpath, quorumTool, "--bootstrap-server", address, "describe", "--replication").CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", quorumTool, err, out)
		}
		between := time.Now()
		if _, err := x.runCommand("quorum", "-bootstrap", address); err != nil {
			return err
		}
		ours, theirs = min(ours, time.Since(between)), min(theirs, between.Sub(begun))
	}
	fmt.Printf("\nwhole process, best of 3: quorum %d ms, Kafka's tool %d ms, 1/%d\n", ours.Milliseconds(), theirs.Milliseconds(), theirs/ours)
	if ours > theirs/20 {
		return errors.New("quorum takes more than a twentieth of the time of Kafka's tool")
	}
	return nil
}

func (x *interop) quorumExample(leader int) error {
	out, err := exec.CommandContext(x.ctx, "go", "run", "-C", filepath.Dir(x.here), "./examples/quorum", x.cluster.addresses(brokerPort)[0]).CombinedOutput()
	if err != nil || !strings.Contains(string(out), fmt.Sprint("leader ", leader+1)) || strings.Count(string(out), "voter") != nodes {
		return fmt.Errorf("examples/quorum: %v\n%s", err, out)
	}
	return nil
}
