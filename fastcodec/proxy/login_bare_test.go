// Logins after SaslHandshake v0, whose tokens aren't requests.

package proxy

import (
	"bytes"
	"errors"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// wrappedAccepted accepts a token that the proxy has made a request of.
var wrappedAccepted = response(0, 0, 0, 0xff, 0xff, 0, 0, 0, 0)

func TestBareTokenSkipsNoFunctionForSaslAuthenticate(t *testing.T) {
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
	wrapped := func(w *wire) {
		w.fromClient(handshake(0, 1, "PLAIN"))
		w.fromBroker(accepted(1))
		w.fromClient(bare("\x00pat\x00secret"))
		w.fromBroker(wrappedAccepted)
		if !bytes.HasPrefix(w.toBroker, handshake(1, 1, "PLAIN")) || !bytes.Equal(w.toClient, join(accepted(1), bare(""))) {
			t.Errorf("the broker got %x, and the client %x", w.toBroker, w.toClient)
		}
	}
	kerberos := func(w *wire) {
		w.fromClient(handshake(0, 1, "GSSAPI"))
		w.fromBroker(accepted(1))
		w.fromClient(bare("\x60a"))
	}
	noHandshake := func(w *wire) { w.fromClient(bare("\x60a")) }
	unsupported := func(w *wire) {
		w.fromClient(handshake(0, 1, "PLAIN"))
		w.fromBroker(loginStep{mechanism: "PLAIN", code: fastcodec.CodeUnsupportedSaslMechanism}.response(0))
	}
	v1 := func(w *wire) { new(loginRig).play(w, 0, completeLogins["pat"]...) }

	for name, x := range map[string]struct {
		handler *Handler
		login   func(*wire)
		user    string
		err     error
	}{
		"request function":   {onRequest, wrapped, "pat", nil},
		"response function":  {&onResponse, wrapped, "pat", nil},
		"chain":              {Chain(permit, onRequest, &onResponse), wrapped, "pat", nil},
		"Kerberos":           {onRequest, kerberos, "", errTokens},
		"no handshake":       {onRequest, noHandshake, "", errTokens},
		"SaslHandshake v1":   {onRequest, v1, "pat", nil},
		"AnyAPI":             {handle(AnyAPI, func(*Request) {}), wrapped, "pat", nil},
		"AnyAPI's responses": {onResponses(func(*Response) {}, AnyAPI), wrapped, "pat", nil},
		"AnyAPI, v1":         {handle(AnyAPI, func(*Request) {}), v1, "pat", nil},
		"another API":        {handle(fastcodec.Produce, func(*Request) {}), v0, "pat", nil},
		"DenyTopics":         {DenyTopics("ledger"), v0, "pat", nil},
		"Permit":             {permit, v0, "pat", nil},
		"Authorize":          {authorize, v0, "pat", nil},
		"refused by broker":  {onRequest, unsupported, "", errLoginRefused},
		"closed request":     {Chain(closesRequest, onRequest), v0, "", ErrRefused},
		"closed response":    {Chain(&closesResponse, onRequest), v0, "", ErrRefused},
	} {
		w := newWire(newProxy(t, Options{SASL: true, Handler: x.handler}), nil)
		x.login(w)
		if user := w.s.Principal().Name; user != x.user || !errors.Is(w.err, x.err) {
			t.Errorf("%s: user %q, %v; want %q, %v", name, user, w.err, x.user, x.err)
		}
		if x.err != nil && (bytes.Contains(w.toBroker, []byte("secret")) || bytes.Contains(w.toBroker, []byte("\x60a"))) {
			t.Errorf("%s: the broker got the token", name)
		}
	}
}
