// Package proxytest starts proxies and sends them requests, for the tests of the command.
package proxytest

import (
	"context"
	"net"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

// Start starts a Server, and closes it when the test ends.
func Start(t testing.TB, o proxy.ServerOptions) *proxy.Server {
	t.Helper()
	s, err := proxy.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	return s
}

// AskGroups sends a ListGroups request with the client id "me", and waits for the response.
func AskGroups(conn net.Conn) error {
	c, err := client.New(context.Background(), conn, client.Options{ClientID: "me", NoAPIVersions: true})
	if err != nil {
		return err
	}
	return c.DoVersion(context.Background(), 4, new(listgroups.NewRequestData()), nil)
}
