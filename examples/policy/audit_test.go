package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
)

func TestAuditNamesAnAPIOnlyIfThereIsOne(t *testing.T) {
	defer func(before *slog.Logger) { auditLog = before }(auditLog)
	for want, x := range map[string]proxy.Exchange{
		"Fetch":   {Key: fastcodec.Fetch, Request: 50},
		"Produce": {Key: fastcodec.Produce, Err: errors.New("refused")},
		"":        {Key: fastcodec.NoAPI, Err: errors.New("no login")},
	} {
		var out bytes.Buffer
		auditLog = slog.New(slog.NewJSONHandler(&out, nil))
		x.RemoteAddr = new(net.TCPAddr)
		audit(x, slices.Values([]layout.Name{}))
		var got struct{ API string }
		if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.API != want {
			t.Errorf("got %s, %v; want the API %q", &out, err, want)
		}
	}
}
