package bytesize

import "testing"

func TestSizesAreReadOrRefused(t *testing.T) {
	const refused = 0
	for text, want := range map[string]Size{
		"1_000": 1000, "0x1b": 27, "1GiB": 1 << 30, "1.5 gib\r": 3 << 29, "512m": 512 << 20, "512Mi": 512 << 20, "4.1MB": 4_100_000, "7B": 7,
		"": refused, "GiB": refused, "1,5GiB": refused, "1.5": refused, "1Gbit": refused, "-1k": refused, "NaN B": refused, "99999999TiB": refused,
	} {
		var got Size
		if err := got.Set(text); got != want || (err != nil) != (want == refused) {
			t.Errorf("%q: %d, %v, want %d", text, got, err, want)
		}
	}
}
