package main

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestRelayOutlastsAFailedAccept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokertest.CheckAcceptLoop(t, func(l net.Listener) { serve(t.Context(), l, nil) })
	})
}
