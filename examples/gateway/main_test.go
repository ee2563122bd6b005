package main

import (
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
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
