// A share consumer tries to get masked records from a dead-letter topic.

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

// masked runs Java's share consumer through a proxy that follows docs/edits.md. A second proxy lacks
// the Permit, and has to leak: otherwise the check would pass at a broker that copies no records.
func (x *interop) masked() error {
	edits := rewrite.Edits{Records: rewrite.Records{Response: maskPayroll}}
	advised, err := x.startServer(proxy.Options{Edits: edits, Handler: proxy.Permit(noGroupConfigs)})
	if err != nil {
		return err
	}
	defer advised.Close()
	careless, err := x.startServer(proxy.Options{Edits: edits})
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
	fmt.Println("masked: a share consumer got the original from its dead-letter topic only through the proxy without Permit")
	return nil
}

// The functions below are those of docs/edits.md.

func maskPayroll(t rewrite.Topic) func(records.Record, *records.Edit) {
	if t.Name != "payroll" && t.Name != "dlq.payroll" { // list every dead-letter topic here
		return nil
	}
	return func(r records.Record, e *records.Edit) {
		if len(r.Value()) > 0 { // tombstones stay null, and empty values empty
			e.ReplaceValue([]byte("****"))
		}
	}
}

// noGroupConfigs is a function for proxy.Permit. It keeps clients from choosing a dead-letter topic.
func noGroupConfigs(_ *proxy.Session, a layout.Action) bool {
	if a.Resource == fastcodec.ACLResourceCluster { // its rights let a client change the brokers' configs
		return false
	}
	return a.Resource != fastcodec.ACLResourceGroup || a.Operation != fastcodec.ACLOperationAlterConfigs
}
