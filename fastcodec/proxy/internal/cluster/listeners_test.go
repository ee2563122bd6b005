package cluster

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
)

func TestOneAddressForSeveralBrokersGetsOneWarning(t *testing.T) {
	one, three := []string{"a"}, []string{"a", "b", "c"}
	ports := PortRange{9100, 9109}
	for name, test := range map[string]struct {
		o        Options
		hosts    []string
		warnings int
	}{
		"fixed port":             {Options{Advertise: "myhost:19092"}, three, 1},
		"fixed port and Ports":   {Options{Advertise: "myhost:19092", Ports: ports}, three, 1},
		"fixed port and Brokers": {Options{Advertise: "myhost:19092", SASL: true, Brokers: map[int32]string{1: "a:1", 2: "b:1"}}, three, 1},
		"one port in Map":        {Options{Advertise: "myhost", Map: map[int32]string{1: "10.0.0.1:9092", 2: "10.0.0.2:9092"}}, three, 1},

		"one broker":           {Options{Advertise: "myhost:19092"}, one, 0},
		"one broker and Ports": {Options{Advertise: "myhost:19092", Ports: ports}, one, 0},
		"one broker and a controller": {
			Options{Advertise: "myhost:19092", Controllers: PortRange{9200, 9209}, ControllerAddresses: map[int32]string{7: "raft:1"}}, one, 0,
		},
		"default":          {Options{}, three, 0},
		"only a host":      {Options{Advertise: "myhost", Ports: ports}, three, 0},
		"node in the port": {Options{Advertise: "myhost:1909{node}"}, three, 0},
		"server names":     {Options{Advertise: "b{node}.kafka.example:9093", SNI: true, TLS: true}, three, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			test.o.Logger = slog.New(slog.NewTextHandler(&log, nil))
			start(t, test.o, test.hosts...)
			if got := strings.Count(log.String(), `WARN msg="clients are told one address for several brokers`); got != test.warnings {
				t.Errorf("%s: %d warnings, want %d:\n%s", name, got, test.warnings, &log)
			}
		})
	}
}
