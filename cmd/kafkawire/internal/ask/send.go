package ask

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/client"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// Send sends the request once, to the first address that admits the client. The frame has no
// data if the request has no response.
func (r *Request) Send(ctx context.Context, addresses []string, o client.Options) (layout.Frame, error) {
	f := layout.Frame{Response: true, Key: r.APIKey()}
	c := connect(ctx, addresses, o)
	if c.err != nil {
		return f, c.err
	}
	defer c.conn.Close()
	lowest, highest, ok := c.conn.Versions(f.Key)
	if !ok {
		return f, fmt.Errorf(`%s doesn't serve %v; "ask ApiVersions" lists what it serves`, c.address, f.Key)
	}
	var err error
	if f.Version, err = r.choose(lowest, highest); err != nil {
		return f, fmt.Errorf("%s serves v%d to v%d: %w", c.address, lowest, highest, err)
	}
	if f.Data, err = c.conn.DoFrame(ctx, f.Version, r); err != nil {
		return f, fmt.Errorf("%s: %w", c.address, err)
	}
	return f, nil
}

// headStart is how long an address has before the next one is tried as well.
const headStart = 500 * time.Millisecond

type attempt struct {
	address string
	conn    *client.Conn
	err     error
}

func connect(ctx context.Context, addresses []string, o client.Options) attempt {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, done := make(chan attempt), make(chan struct{})
	defer close(done)
	var causes []string
	for next := 0; len(causes) < len(addresses); next++ {
		if next < len(addresses) {
			go func(address string) {
				conn, err := client.Dial(ctx, address, o)
				select {
				case results <- attempt{address, conn, err}:
				case <-done:
					if err == nil {
						conn.Close()
					}
				}
			}(addresses[next])
		}
		select {
		case a := <-results:
			if a.err == nil {
				return a
			}
			causes = append(causes, a.err.Error())
		case <-time.After(headStart):
		}
	}
	return attempt{err: errors.New(strings.Join(causes, "; "))}
}
