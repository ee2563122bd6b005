package layout_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterclientquotas"
)

// Kafka's reader takes no integer for a float64. Ours takes both.
func TestWholeFloatIsAFloatInJSON(t *testing.T) {
	m := messageFor(t, fastcodec.AlterClientQuotas, false, 1)
	for value, want := range map[float64]string{0: "0.0", -3: "-3.0", 1024: "1024.0", 0.5: "0.5", 1e21: "1e+21"} {
		d := alterclientquotas.RequestData{Entries: []alterclientquotas.RequestEntryData{{Ops: []alterclientquotas.RequestOpData{{Value: value}}}}}
		body, err := d.AppendTo(nil, 1)
		if err != nil {
			t.Fatal(err)
		}
		text, _, err := m.AppendJSON(nil, body)
		if err != nil || !strings.Contains(string(text), `"value":`+want+",") {
			t.Errorf("%v: %s, %v", value, text, err)
		}
		for _, text := range [][]byte{text, bytes.Replace(text, []byte(".0,"), []byte(","), 1)} {
			if again, err := m.AppendFromJSON(nil, text); err != nil || !bytes.Equal(again, body) {
				t.Errorf("%s gives %x, %v", text, again, err)
			}
		}
	}
}
