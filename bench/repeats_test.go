package main

import (
	"slices"
	"testing"
)

func TestRepeatedRowIsLeftOutUnlessItIsTheWorstLoss(t *testing.T) {
	r := parsed(t, rounds("Write/input=a", 2)+rounds("Write/input=a_1KB", 3)+rounds("Write/input=a_2KB", 0.8)+
		rounds("Write/input=a_3KB", 0.5)+rounds("Read/input=Metadata_1KB", 2))
	var got []string
	for _, x := range r.withoutRepeats().rows {
		got = append(got, x.label())
	}
	if want := []string{"Write: a", "Write: a 3KB"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
