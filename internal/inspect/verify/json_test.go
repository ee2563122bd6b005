package verify

import "testing"

func TestCompareJSON(t *testing.T) {
	for _, c := range []struct{ ours, want, difference string }{
		{`{"a":[1,{"b":null}],"c":"x"}`, `{"c":"x","a":[1,{"b":null}]}`, ""},
		{`{"a":9007199254740993}`, `{"a":9007199254740992}`, "a: 9007199254740993, not 9007199254740992 as in the reference"},
		{`{"a":9007199254740993}`, `{"a":9007199254740993.0}`, "a: 9007199254740993, not 9007199254740993.0 as in the reference"},
		{`{"a":1.50}`, `{"a":15e-1}`, ""},
		{`{"a":0.0}`, `{"a":-0.0}`, "a: 0.0, not -0.0 as in the reference"},
		{`{"a":1}`, `{"a":"1"}`, `a: 1, not "1" as in the reference`},
		{`{"a":null}`, `{"a":[]}`, "a: an array in the reference"},
		{`{"a":[{"b":1},{"b":2}]}`, `{"a":[{"b":1},{"b":3}]}`, "a[1].b: 2, not 3 as in the reference"},
		{`{"a":[1,2]}`, `{"a":[1]}`, "a: 2 elements, not 1 as in the reference"},
		{`{"a":1,"b":2}`, `{"a":1}`, "b: not in the reference"},
		{`{"a":1}`, `{"a":1,"b":2}`, "b: only in the reference"},
		{`{"a":1,"unknownTags":[{"tag":9,"data":""}]}`, `{"a":1}`, ""},
		{`{"a":1,"unknownTags":[{"tag":9,"data":""}]}`, `{"a":1,"unknownTags":[{"tag":8,"data":""}]}`, "unknownTags[0].tag: 9, not 8 as in the reference"},
	} {
		ours, err1 := ParseJSON([]byte(c.ours))
		want, err2 := ParseJSON([]byte(c.want))
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
		got := ""
		if d := CompareJSON(ours, want); d != nil {
			got = d.String()
		}
		if got != c.difference {
			t.Errorf("%s and %s: %q, want %q", c.ours, c.want, got, c.difference)
		}
	}
}
