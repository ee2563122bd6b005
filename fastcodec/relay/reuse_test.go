// A Link serves one connection.

package relay_test

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/relay"
)

// wantServed checks that a client reaches a broker whose answers have the given size.
func wantServed(t *testing.T, client net.Conn, size int) {
	t.Helper()
	io.WriteString(client, question(1, 10))
	expect(t, client, answer(1, size))
}

// wantTaken checks that Run and Serve refuse a Link, and close their connections.
func wantTaken(t *testing.T, l *relay.Link[int]) {
	t.Helper()
	toBroker, broker := pipes(t)
	client, conn := pipes(t)
	wantError(t, l.Run(conn, toBroker), "give each connection its own")
	expectClosed(t, client)
	expectClosed(t, broker)

	client, conn = pipes(t)
	wantError(t, l.Serve(conn, func() (net.Conn, error) { return nil, errProgram }), "give each connection its own")
	expectClosed(t, client)
}

// serveAfter calls Serve with a dial that takes a time.
func serveAfter(t *testing.T, l *relay.Link[int], dialTime time.Duration) (client net.Conn, ended <-chan error) {
	client, conn := pipes(t)
	broker := new(kafka).dial(t)
	return client, background(func() error {
		return l.Serve(conn, func() (net.Conn, error) {
			time.Sleep(dialTime)
			return broker, nil
		})
	})
}

func TestLinkThatHasRunIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l relay.Link[int]
		client, ended := connect(t, &l, new(kafka).dial(t))
		wantServed(t, client, 0)
		client.Close()
		wantError(t, <-ended, "")
		wantTaken(t, &l)
	})
}

func TestSecondCallHarmsNeitherARunNorItsShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l relay.Link[int]
		client, ended := connect(t, &l, new(kafka).dial(t))
		wantServed(t, client, 0)
		wantTaken(t, &l)
		wantServed(t, client, 0)
		wantGracefulStop(t, &l, client, ended)
	})
}

func TestSecondCallDuringADialHarmsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l relay.Link[int]
		client, ended := serveAfter(t, &l, time.Second)
		synctest.Wait()
		wantTaken(t, &l)
		wantServed(t, client, 0)
		wantGracefulStop(t, &l, client, ended)
	})
}

func TestServeAndShutdownWorkAfterAFailedDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l relay.Link[int]
		_, conn := pipes(t)
		wantError(t, l.Serve(conn, func() (net.Conn, error) { return nil, errProgram }), errProgram.Error())
		client, ended := serveAfter(t, &l, 0)
		wantServed(t, client, 0)
		wantGracefulStop(t, &l, client, ended)
	})
}

func TestZeroedLinkServesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(relay.Link[int])
		for size := range 4 {
			*l = relay.Link[int]{}
			client, ended := connect(t, l, (&kafka{size: size}).dial(t))
			wantServed(t, client, size)
			if size%2 == 0 {
				client.Close()
				wantError(t, <-ended, "")
			} else {
				wantGracefulStop(t, l, client, ended)
			}
		}
	})
}
