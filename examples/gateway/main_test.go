package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestLogNamesAnAPIOnlyIfThereIsOne(t *testing.T) {
	for want, x := range map[string]proxy.Exchange{
		`api=Fetch code=NONE`:      {Key: fastcodec.Fetch},
		`api=Produce code=unknown`: {Key: fastcodec.Produce, CodeUnknown: true},
		`api=Produce error="late"`: {Key: fastcodec.Produce, CodeUnknown: true, Err: errors.New("late")},
		`error="no login"`:         {Key: fastcodec.NoAPI, CodeUnknown: true, Err: errors.New("no login")},
	} {
		x.Principal.Name, x.ClientID = "alice", "app"
		if got := describe(x); got != `user="alice" client="app" `+want {
			t.Errorf("got %s, want it to end with %s", got, want)
		}
	}
}

// At the quota's rate, these records would take longer than a shutdown may.
func TestStopForwardsTheRecordsThatWaitForTheQuota(t *testing.T) {
	const requests, size, rate = 200, 1000, 2000
	synctest.Test(t, func(t *testing.T) {
		var stored atomic.Int32
		broker := &brokertest.Broker{Answer: func(r brokertest.Request) fastcodec.Appender {
			if r.Key() == fastcodec.Produce {
				stored.Add(1)
				return nil
			}
			return new(metadata.NewResponseData())
		}}
		running, stop := context.WithCancel(t.Context())
		defer stop()
		o, err := options(running, demoPasswords, rate, nil)
		if err != nil {
			t.Fatal(err)
		}
		var network brokertest.Network
		s, err := proxy.NewServer(proxy.ServerOptions{
			Options: o, Listen: "127.0.0.1:0", Bootstrap: []string{"127.0.0.1:9092"},
			ListenFunc: network.Listen, DialFunc: broker.Pipe, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error)
		go func() { ended <- serve(running, s) }()
		synctest.Wait()

		c, err := network.Dial(t.Context(), "tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		logIn(t, c, aliceToken)
		var req produce.RequestData // with acks 0
		req.AddPartition([]byte("alice.plain"), fastcodec.UUID{}, 0).Records = make([]byte, size)
		frame, err := fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Produce, Version: byName}, &req)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			c.Write(bytes.Repeat(frame, requests))
			c.Close()
		}()
		time.Sleep(3 * time.Second)
		if n := stored.Load(); n == 0 || n > 10 {
			t.Errorf("%d requests have passed the quota in 3 s", n)
		}

		stop()
		err = <-ended
		synctest.Wait()
		if err != nil || stored.Load() != requests {
			t.Errorf("%d of %d requests are stored: %v", stored.Load(), requests, err)
		}
	})
}
