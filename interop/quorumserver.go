// The manual's first server, with Kafka's own tool.

package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"
)

// quorumServer has MetadataQuorumCommand describe the cluster of examples/quorumserver.
func (x *interop) quorumServer() error {
	if err := x.build(filepath.Dir(x.here), "quorumserver", "./examples/quorumserver"); err != nil {
		return err
	}
	address := net.JoinHostPort(clientHost, "29701")
	p, err := launch(exec.Command(filepath.Join(x.dir, "quorumserver"), "-listen", address), filepath.Join(x.dir, "quorumserver.log"))
	if err != nil {
		return err
	}
	defer p.end(time.Second)
	if err := listens(x.ctx, address); err != nil {
		return err
	}
	box, err := x.startTools(os.Stderr)
	if err != nil {
		return err
	}
	defer box.end()
	for flag, lines := range map[string][]string{
		"--status": {
			`ClusterId:\s+demo`, `LeaderId:\s+1`, `LeaderEpoch:\s+5`, `HighWatermark:\s+739`, `MaxFollowerLag:\s+39`,
			`CurrentVoters:.*"id": 3, .*"CONTROLLER://three.example:9093".*`, `CurrentObservers:.*"id": 4, .*`,
		},
		"--replication": {`1\s+\S+\s+739\s+0\s.*Leader`, `3\s+\S+\s+700\s+39\s.*Follower`, `4\s+\S+\s+738\s+1\s.*Observer`},
	} {
		out, code, err := box.run("", "org.apache.kafka.tools.MetadataQuorumCommand", "--bootstrap-server", address, "describe", flag)
		if err != nil || code != 0 {
			return fmt.Errorf("describe %s: %v, exit code %d\n%s", flag, err, code, out)
		}
		for _, line := range lines {
			if !regexp.MustCompile(`(?m)^` + line + `\s*$`).Match(out) {
				return fmt.Errorf("describe %s prints no line like %q:\n%s", flag, line, out)
			}
		}
	}
	fmt.Println("quorumserver: MetadataQuorumCommand shows the leader, the voters and the observer")
	return nil
}
