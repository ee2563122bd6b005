// A share consumer tries to get masked records from a dead-letter topic.

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// masked runs Java's share consumer through a proxy that follows docs/edits.md. A second proxy has a
// Permit that allows everything, and has to leak: otherwise the check would pass at a broker that copies no records.
func (x *interop) masked() error {
	edits := rewrite.Edits{Records: rewrite.Records{Response: maskPayroll}}
	advised, err := x.startServer(proxy.Options{Edits: edits})
	if err != nil {
		return err
	}
	defer advised.Close()
	allowAll := proxy.Permit(func(*proxy.Session, layout.Action) bool { return true })
	careless, err := x.startServer(proxy.Options{Edits: edits, Handler: allowAll})
	if err != nil {
		return err
	}
	defer careless.Close()
	ctx, cancel := context.WithTimeout(x.ctx, 3*time.Minute)
	defer cancel()
	cmd := java(ctx, x.here, x.classpath, "-Xmx192m", "Masked", advised.Addr().String(), careless.Addr().String(), x.cluster.addresses(brokerPort)[0])
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	fmt.Println("masked: a share consumer got the original from its dead-letter topic only through the proxy that allows CLUSTER_ACTION")
	return nil
}

// maskPayroll is a copy from docs/edits.md.

func maskPayroll(t rewrite.Topic) func(records.Record, *records.Edit) {
	if t.Name != "payroll" && !strings.HasPrefix(t.Name, "dlq.") { // dead letters can be copies of any record
		return nil
	}
	return func(r records.Record, e *records.Edit) {
		if len(r.Value()) > 0 { // tombstones stay null, and empty values empty
			e.ReplaceValue([]byte("****"))
		}
	}
}
