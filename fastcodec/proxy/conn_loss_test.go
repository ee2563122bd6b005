package proxy

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
)

func TestLossOfDelayedRecordsWithoutAcksIsLogged(t *testing.T) {
	const sent = 3
	for _, test := range []struct {
		name              string
		acks              int16
		hold, block       time.Duration // for each request, in this order
		brokerLeaves      bool          // and the client stays
		refuses           bool
		arrived, warnings int
	}{
		{name: "a Hold outlasts 10 minutes", hold: time.Hour, warnings: 1},
		// The Hold lets the other direction begin to read. Waiting for the session's mutex would stop the fake clock.
		{name: "a function outlasts Idle", hold: time.Second, block: 15 * time.Second, warnings: 1},
		{name: "the broker leaves during a Hold", hold: 5 * time.Second, brokerLeaves: true, warnings: 1},
		{name: "each Hold ends in time", hold: 9 * time.Minute, arrived: sent},
		{name: "acks 1", acks: 1, hold: time.Hour},
		{name: "a refusal after a Hold", hold: time.Second, refuses: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
				switch {
				case r.Value == nil:
					r.Value = time.AfterFunc(test.hold, r.Hold())
				case test.refuses:
					r.Refuse(fastcodec.CodePolicyViolation, "")
				default:
					time.Sleep(test.block)
				}
			})})
			log := new(lines)
			p.log.log = slog.New(slog.NewTextHandler(log, nil))
			e := openEnds(t, p, inMemory)
			e.broker.SetDeadline(time.Now().Add(30 * time.Minute))
			frame := request(fastcodec.Produce, 7, 1, "me", produceBody(7, test.acks, "null")...)
			e.client.Write(bytes.Repeat(frame, sent))
			synctest.Wait()
			if test.brokerLeaves {
				e.broker.Close()
			} else {
				e.client.Close()
			}
			got, _ := io.ReadAll(e.broker)
			time.Sleep(time.Minute)
			arrived := bytes.Count(got, frame)
			warnings := log.count("records with acks 0 may be lost")
			if arrived != test.arrived || warnings != test.warnings {
				t.Errorf("%s: %d requests arrived with %d warnings, want %d with %d", test.name, arrived, warnings, test.arrived, test.warnings)
			}
		})
	}
}

// A resetAtEnd reports its peer's close as a reset.
type resetAtEnd struct{ net.Conn }

func (c resetAtEnd) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == io.EOF {
		err = syscall.ECONNRESET
	}
	return n, err
}

func TestResetOfAnIdleBrokerIsNotBlamedOnAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxy(t, Options{Handler: handle(fastcodec.Produce, func(r *Request) {
			if r.Value == nil {
				r.Value = time.AfterFunc(time.Second, r.Hold())
			}
		})})
		log := new(lines)
		p.log.log = slog.New(slog.NewTextHandler(log, nil))
		e := openEnds(t, p, func(*testing.T) (net.Conn, net.Conn) {
			outer, inner := net.Pipe()
			return outer, resetAtEnd{inner}
		})
		frame := request(fastcodec.Produce, 7, 1, "me", produceBody(7, 0, "null")...)
		carry(t, e.client, e.broker, frame, frame)
		time.Sleep(time.Minute)
		e.broker.Close()
		time.Sleep(time.Minute)
		if n := log.count("records with acks 0 may be lost"); n != 0 {
			t.Errorf("%d warnings, want none", n)
		}
	})
}
