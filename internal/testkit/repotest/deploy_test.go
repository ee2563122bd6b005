package repotest

import (
	"regexp"
	"testing"
)

// The proxy has no login of its own, so any other type would publish the brokers.
func TestManifestsServiceStaysInsideKubernetes(t *testing.T) {
	types := regexp.MustCompile(`(?m)^  type: (\w+)`).FindAllStringSubmatch(read(t, "deploy/kubernetes.yaml"), -1)
	if len(types) != 1 || types[0][1] != "ClusterIP" {
		t.Errorf("the Service has the types %q, want ClusterIP", types)
	}
}
