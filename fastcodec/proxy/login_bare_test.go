// Logins after SaslHandshake v0, whose tokens aren't requests.

package proxy

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

func TestSkippedLoginFunctionIsLoggedOnce(t *testing.T) {
	onRequest := handle(fastcodec.SaslAuthenticate, func(*Request) {})
	var onResponse, closesResponse Handler
	onResponse.HandleResponse(fastcodec.SaslAuthenticate, func(*Response) {})
	closesResponse.HandleResponse(fastcodec.SaslHandshake, func(r *Response) { r.Close(nil) })
	closesRequest := handle(fastcodec.SaslHandshake, func(r *Request) { r.Close(nil) })
	permit := Permit(func(*Session, layout.Action) bool { return true })
	authorize := Authorize(func(*Session, fastcodec.APIKey, layout.Name) fastcodec.ErrorCode { return 0 })

	v0 := func(w *wire) {
		w.fromClient(handshake(0, 1, "PLAIN"))
		w.fromBroker(accepted(1))
		w.fromClient(bare("\x00pat\x00secret"))
		w.fromBroker(bare(""))
	}
	kerberos := func(w *wire) {
		w.fromClient(handshake(0, 1, "GSSAPI"))
		w.fromBroker(accepted(1))
	}
	unsupported := func(w *wire) {
		w.fromClient(handshake(0, 1, "PLAIN"))
		w.fromBroker(loginStep{mechanism: "PLAIN", code: fastcodec.CodeUnsupportedSaslMechanism}.response(0))
	}
	v1 := func(w *wire) { new(loginRig).play(w, 0, completeLogins["pat"]...) }

	for name, x := range map[string]struct {
		handler  *Handler
		login    func(*wire)
		user     string
		warnings int
	}{
		"request function":  {onRequest, v0, "pat", 1},
		"response function": {&onResponse, v0, "pat", 1},
		"chain":             {Chain(permit, onRequest, &onResponse), v0, "pat", 1},
		"Kerberos":          {onRequest, kerberos, "", 1},
		"SaslHandshake v1":  {onRequest, v1, "pat", 0},
		"AnyAPI":            {handle(AnyAPI, func(*Request) {}), v0, "pat", 0},
		"Permit":            {permit, v0, "pat", 0},
		"Authorize":         {authorize, v0, "pat", 0},
		"refused by broker": {onRequest, unsupported, "", 0},
		"closed request":    {Chain(closesRequest, onRequest), v0, "", 0},
		"closed response":   {Chain(&closesResponse, onRequest), v0, "", 0},
	} {
		var log strings.Builder
		p := newProxy(t, Options{SASL: true, Handler: x.handler, logger: slog.New(slog.NewTextHandler(&log, nil))})
		for range 2 {
			w := newWire(p, nil)
			x.login(w)
			if user := w.s.Principal().Name; user != x.user || user != "" && w.err != nil {
				t.Errorf("%s: user %q, %v; want %q", name, user, w.err, x.user)
			}
		}
		if n := strings.Count(log.String(), "SaslHandshake v0"); n != x.warnings {
			t.Errorf("%s: got %d warnings, want %d", name, n, x.warnings)
		}
	}
}
