package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
	"github.com/kafkawire/kafkawire/internal/testkit/sample"
)

// BenchmarkRewriteCompared edits frames. kmsg reads a frame, sets the fields and writes it.
func BenchmarkRewriteCompared(b *testing.B) {
	for _, w := range sample.Rewritings()[1:] { // the first is one of the jobs
		compare(b, input{name: w.Name, bytes: len(w.Frame)}, rewriteSides(&w))
	}
}

// rewriteSides returns the work to edit a frame, into buffers that are large enough.
func rewriteSides(w *sample.Rewriting) []side {
	rewriter, err := rewrite.Compile(w.Edits)
	must(err)
	ctx := rewrite.Context{Key: w.Key, Version: w.Version}
	ours, theirs := make([]byte, 0, 2*len(w.Frame)+1024), make([]byte, 0, 2*len(w.Frame)+1024)
	frame, at, version, response := w.Frame, w.BodyAt, w.Version, w.Response
	edit := func() {
		var changed bool
		var err error
		if response {
			ours, changed, err = rewriter.Response(ours[:0], frame, &ctx)
		} else {
			ours, changed, err = rewriter.Request(ours[:0], frame, &ctx)
		}
		must(err)
		if !changed {
			panic("nothing changed")
		}
		written = ours
	}
	if w.Copy {
		edit()
		edited := bytes.Clone(ours)
		return []side{{kafkawire, edit}, {"copy", func() { written = append(theirs, edited...) }}}
	}
	set := kmsgSet(w)
	return withKmsg(edit, func() {
		var k kmsgMessage
		if response {
			k = kmsg.ResponseForKey(int16(w.Key)).(kmsgMessage)
		} else {
			k = kmsg.RequestForKey(int16(w.Key)).(kmsgMessage)
		}
		k.SetVersion(version)
		must(k.ReadFrom(frame[at:]))
		set(k)
		theirs = k.AppendTo(append(theirs[:0], frame[:at]...))
		binary.BigEndian.PutUint32(theirs, uint32(len(theirs)-4))
		written = theirs
	})
}

// kmsgSet returns the function that makes the edits of w in a kmsg message.
func kmsgSet(w *sample.Rewriting) func(kmsgMessage) {
	endpoints, topics, brokers := w.Edits.Endpoints.Response != nil, w.Edits.Topics.Response != nil, w.Edits.Brokers.Response != nil
	return func(k kmsgMessage) {
		switch m := k.(type) {
		case *kmsg.MetadataResponse:
			for i := range m.Brokers {
				b := &m.Brokers[i]
				if endpoints {
					b.Host, b.Port = sample.NewHost, sample.NewPort(b.NodeID)
				}
				if brokers {
					b.NodeID += sample.Shift
				}
			}
			if brokers {
				m.ControllerID += sample.Shift
			}
			for i := range m.Topics {
				t := &m.Topics[i]
				if topics {
					name := sample.Prefix + *t.Topic
					t.Topic = &name
				}
				for j := 0; brokers && j < len(t.Partitions); j++ {
					p := &t.Partitions[j]
					p.Leader += sample.Shift
					shiftAll(p.Replicas)
					shiftAll(p.ISR)
					shiftAll(p.OfflineReplicas)
				}
			}
		case *kmsg.FindCoordinatorRequest:
			for i, key := range m.CoordinatorKeys {
				m.CoordinatorKeys[i] = sample.Prefix + key
			}
		case *kmsg.FindCoordinatorResponse:
			for i := range m.Coordinators {
				c := &m.Coordinators[i]
				c.Host, c.Port = sample.NewHost, sample.NewPort(c.NodeID)
			}
		case *kmsg.DescribeClusterResponse:
			for i := range m.Brokers {
				b := &m.Brokers[i]
				b.Host, b.Port = sample.NewHost, sample.NewPort(b.NodeID)
			}
		case *kmsg.HeartbeatRequest:
			m.Group = sample.Prefix + m.Group
		default:
			panic(fmt.Sprintf("no edits of %T", k))
		}
	}
}

func shiftAll(ids []int32) {
	for i := range ids {
		ids[i] += sample.Shift
	}
}
