package login

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/internal/testkit/brokertest"
)

func TestLoginAPIsAreListedOnceWhateverTheBrokerLists(t *testing.T) {
	for highest, want := range map[int16]string{
		-1: "[SaslHandshake 0-1 SaslAuthenticate 0-2]",
		1:  "[SaslHandshake 0-1 SaslAuthenticate 0-1]",
	} {
		run(t, want, func(t *testing.T) {
			broker := brokertest.Broker{Highest: map[fastcodec.APIKey]int16{fastcodec.SaslHandshake: highest, fastcodec.SaslAuthenticate: highest}}
			p := newProxy(t, Options{Plain: acceptsAnyPassword, Lifetime: time.Minute})
			near, far := net.Pipe()
			go p.ServeConn(t.Context(), far, func(ctx context.Context) (net.Conn, error) { return broker.Pipe(ctx, "", "") })
			c := &client{t: t, conn: near}
			var view apiversions.Response
			c.do(new(apiversions.RequestData), &view)
			var resp apiversions.ResponseData
			view.CopyTo(&resp)
			var got []string
			for _, api := range resp.APIKeys {
				if api.APIKey == fastcodec.SaslHandshake || api.APIKey == fastcodec.SaslAuthenticate {
					got = append(got, fmt.Sprintf("%v %d-%d", api.APIKey, api.MinVersion, api.MaxVersion))
				}
			}
			if fmt.Sprint(got) != want {
				t.Errorf("got %s, want %s", got, want)
			}
			c.login("PLAIN", "\x00alice\x00s3cret").wantSession("alice", time.Minute)
		})
	}
}
