package page

import "testing"

func TestScriptWithCRLFHasTheHashThatBrowsersCompute(t *testing.T) {
	if got, want := hashOf("a()\r\nb()\r\n"), hashOf("a()\nb()\n"); got != want {
		t.Errorf("got%s, want%s", got, want)
	}
}
