package generated_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/internal/generated"
	"github.com/kafkawire/kafkawire/internal/testkit/testenv"
)

func TestOnlyTheStructsOfAnAPIAreRecognized(t *testing.T) {
	for _, c := range []struct {
		key               fastcodec.APIKey
		body              fastcodec.Appender
		request, response bool
	}{
		{fastcodec.Heartbeat, new(heartbeat.RequestData), true, false},
		{fastcodec.Heartbeat, new(heartbeat.ResponseData), false, true},
		{fastcodec.Heartbeat, new(struct{ heartbeat.ResponseData }), false, false},
		{fastcodec.Fetch, new(heartbeat.ResponseData), false, false},
	} {
		// The first frame adds the type, even if the body is refused.
		_, _ = fastcodec.AppendResponse(nil, &fastcodec.ResponseHeaderData{Key: c.key}, c.body)
		request := generated.Requests.Has(uint8(c.key), c.body)
		response := generated.Responses.Has(uint8(c.key), c.body)
		if request != c.request || response != c.response {
			t.Errorf("%T for %v: request %v, response %v", c.body, c.key, request, response)
		}
	}
}

const requester = `package main

import (
	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
)

func main() {
	fastcodec.AppendRequest(nil, &fastcodec.RequestHeaderData{Key: fastcodec.Heartbeat}, new(heartbeat.RequestData))
}
`

func TestUnusedStructsAreNotLinked(t *testing.T) {
	testenv.NeedGo(t)
	testenv.NeedKnownGo(t, "what the linker removes")
	dir := t.TempDir()
	source, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "main.exe")
	if err := os.WriteFile(source, []byte(requester), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	linked, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"RequestData": true, "ResponseData": false} {
		if got := bytes.Contains(linked, []byte("heartbeat.(*"+name+").AppendTo")); got != want {
			t.Errorf("%s is linked: %v, want %v", name, got, want)
		}
	}
}
