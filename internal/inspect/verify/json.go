package verify

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// UnknownTags is the JSON member with the unknown tagged fields of a struct. Kafka's own
// JSON doesn't have it.
const UnknownTags = "unknownTags"

// ParseJSON parses a JSON value. Numbers are of type json.Number.
func ParseJSON(text []byte) (v any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// Difference is the first difference between two JSON values.
type Difference struct {
	Path []fastcodec.PathStep // of member names
	Text string
}

// String returns the path and what differs there.
func (d *Difference) String() string {
	var p fastcodec.Path
	for i := len(d.Path) - 1; i >= 0; i-- {
		p.Prepend(d.Path[i].Name, int(d.Path[i].Index))
	}
	return p.String() + ": " + d.Text
}

func (d *Difference) in(name string, index int) *Difference {
	if d != nil {
		d.Path = append([]fastcodec.PathStep{{Name: name, Index: int32(index)}}, d.Path...)
	}
	return d
}

// CompareJSON compares a value that kafkawire wrote with the reference, both from
// ParseJSON. It returns nil if they are equal. Integers have to be equal digit by digit and
// other numbers bit by bit. Unknown tagged fields are compared only if the reference has
// them.
func CompareJSON(ours, want any) *Difference {
	switch want := want.(type) {
	case map[string]any:
		ours, ok := ours.(map[string]any)
		if !ok {
			return &Difference{Text: "an object in the reference"}
		}
		return compareObjects(ours, want)
	case []any:
		ours, ok := ours.([]any)
		if !ok {
			return &Difference{Text: "an array in the reference"}
		}
		return compareArrays(ours, want, "")
	case json.Number:
		if ours, ok := ours.(json.Number); ok && sameNumber(string(ours), string(want)) {
			return nil
		}
	default: // string, bool or null
		switch ours.(type) {
		case string, bool, nil:
			if ours == want {
				return nil
			}
		}
	}
	return &Difference{Text: fmt.Sprintf("%s, not %s as in the reference", shorten(ours), shorten(want))}
}

func compareObjects(ours, want map[string]any) *Difference {
	for _, name := range slices.Sorted(maps.Keys(ours)) {
		value := ours[name]
		wanted, ok := want[name]
		switch {
		case ok:
		case name == UnknownTags:
			continue
		default:
			return (&Difference{Text: "not in the reference"}).in(name, -1)
		}
		if elements, ok := value.([]any); ok {
			if wanted, ok := wanted.([]any); ok {
				if d := compareArrays(elements, wanted, name); d != nil {
					return d
				}
				continue
			}
		}
		if d := CompareJSON(value, wanted); d != nil {
			return d.in(name, -1)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if _, ok := ours[name]; !ok {
			return (&Difference{Text: "only in the reference"}).in(name, -1)
		}
	}
	return nil
}

// compareArrays compares the arrays of the member name. Kafka has no arrays of arrays.
func compareArrays(ours, want []any, name string) *Difference {
	if len(ours) != len(want) {
		return (&Difference{Text: fmt.Sprintf("%d elements, not %d as in the reference", len(ours), len(want))}).in(name, -1)
	}
	for i := range ours {
		if d := CompareJSON(ours[i], want[i]); d != nil {
			return d.in(name, i)
		}
	}
	return nil
}

// sameNumber compares integers as text, since they can exceed 2^53, and all other numbers
// as float64.
func sameNumber(ours, want string) bool {
	if ours == want {
		return true
	}
	if isInteger(ours) && isInteger(want) {
		return false // JSON has no leading zeros
	}
	a, errA := strconv.ParseFloat(ours, 64)
	b, errB := strconv.ParseFloat(want, 64)
	if errA != nil || errB != nil {
		return false
	}
	if isInteger(ours) && math.Abs(b) >= 1<<53 {
		return false // float64 can't represent every integer of this size
	}
	return math.Float64bits(a) == math.Float64bits(b)
}

// isInteger reports whether a JSON number is an integer. "-0" is a float64.
func isInteger(text string) bool { return !strings.ContainsAny(text, ".eE") && text != "-0" }

// shorten returns the JSON of v, cut to a length that fits into an error.
func shorten(v any) string {
	const most = 60
	text, err := json.Marshal(v)
	if err != nil || len(text) <= most {
		return string(text)
	}
	return string(text[:most]) + "..."
}

// AddUnknownTags copies the unknown tagged fields of ours to the reference, which must have
// the same values otherwise.
func AddUnknownTags(reference, ours any) {
	switch ours := ours.(type) {
	case map[string]any:
		reference := reference.(map[string]any)
		for name, value := range ours {
			if inner, ok := reference[name]; ok {
				AddUnknownTags(inner, value)
			} else {
				reference[name] = value
			}
		}
	case []any:
		for i, inner := range reference.([]any) {
			AddUnknownTags(inner, ours[i])
		}
	}
}
