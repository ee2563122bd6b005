package main

import (
	"bufio"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	if os.Getenv("QUORUMRELAY_MAIN") != "" {
		log.SetFlags(0)
		main()
	}
	m.Run()
}

// command runs the relay as a process, and returns the first line that it prints.
func command(t *testing.T, args ...string) string {
	cmd := exec.CommandContext(t.Context(), must(os.Executable()), append([]string{"-listen=127.0.0.1:0"}, args...)...)
	cmd.Env = append(os.Environ(), "QUORUMRELAY_MAIN=1")
	stderr := must(cmd.StderrPipe())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	return must(bufio.NewReader(stderr).ReadString('\n'))
}

func TestCommandReplacesTheAddress(t *testing.T) {
	for _, args := range [][]string{nil, {"-advertise", relayAddress}} {
		l := listen(t)
		line := command(t, append(args, "-broker", l.Addr().String())...)
		address, ok := strings.CutPrefix(strings.TrimSpace(line), "listening at ")
		if !ok {
			t.Fatalf("%q: got %q", args, line)
		}
		client := must(net.Dial("tcp", address))
		want := relay0
		if args == nil {
			want.host, want.port = "127.0.0.1", client.RemoteAddr().(*net.TCPAddr).Port
		}
		broker := must(l.Accept())
		io.WriteString(client, metadata12)
		expect(t, broker, metadata12)
		io.WriteString(broker, brokers(broker0))
		broker.Close()
		expect(t, client, brokers(want))
		client.Close()
	}
}

func TestUnusableAddressIsRefusedAtTheStart(t *testing.T) {
	for address, want := range map[string]string{
		"":              "port",
		"relay":         "port",
		"relay:":        "want a port",
		"relay:0":       "want a port",
		"relay:-1":      "want a port",
		"relay:65536":   "want a port",
		"relay:kafka":   "want a port",
		":19092":        "want a host",
		"0.0.0.0:19092": "want a host",
		"[::]:19092":    "want a host",
	} {
		if line := command(t, "-advertise", address); !strings.Contains(line, want) {
			t.Errorf("%q: got %q, want %s", address, line, want)
		}
	}
}

func TestWildcardListenerNeedsAnAddress(t *testing.T) {
	if line := command(t, "-listen", ":0"); !strings.Contains(line, "needs -advertise") {
		t.Errorf("got %q", line)
	}
}
