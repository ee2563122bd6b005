package schema

import "testing"

func TestInvalidNeedsAreErrors(t *testing.T) {
	for mark, valid := range map[string]bool{
		"nothing": true, "topic READ": true, "created CREATE or CREATE 1+ if Flag=true": true,
		"topic": false, "topics READ": false, "topic read": false, "topic UNKNOWN": false, "topic READ or": false,
		"topic READ or REED": false, "topic READ 2-1": false, "nothing 1+": false,
		"topic READ if Flog=true": false, "topic READ if Flag=yes": false, "topic READ if Flag": false,
	} {
		text := "api 0 A\n\nrequest 0-1, needs " + mark + "\n  Flag  bool\n\nresponse 0-1\n"
		if a, err := ParseAPI("a", []byte(text)); (err == nil) != valid || valid && string(Format(a)) != text {
			t.Errorf("needs %s: %v", mark, err)
		}
	}
}

// proxy.Permit filters a response by one need, in all versions.
func TestResponsesHaveAtMostOnePlainNeed(t *testing.T) {
	apis, err := Load()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range apis {
		m := a.Messages[len(a.Messages)-1]
		for i, n := range m.Needs {
			if i > 0 || n.Field != "" || !n.Versions.Covers(m.Valid) {
				t.Errorf("%s: %s", m.Name, n.mark)
			}
		}
	}
}
