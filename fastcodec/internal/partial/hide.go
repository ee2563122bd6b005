package partial

import (
	"errors"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

var errNoElement = errors.New("a name to hide is outside of all arrays")

// Hide returns the frame of a response without the innermost array elements around hidden names, or
// nil if it has none. Only for a result does it call room, with the size of frame. A cursor stays,
// for the caller to seal.
func Hide(room func(int) []byte, frame []byte, key fastcodec.APIKey, version int16, hides func(layout.Name) bool) ([]byte, error) {
	_, body, err := fastcodec.ParseResponse(frame[fastcodec.SizePrefix:], key, version)
	if err != nil {
		return nil, err
	}
	m, err := For(key, true, version)
	if err != nil {
		return nil, err
	}
	var offsets []int
	for n, err := range m.Names(body) {
		if err != nil {
			return nil, err
		}
		if hides(n) {
			offsets = append(offsets, n.Offset)
		}
	}
	if len(offsets) == 0 {
		return nil, nil
	}
	slices.Sort(offsets)
	elements, outside, err := m.locate(body, offsets)
	if err != nil {
		return nil, err
	}
	if outside >= 0 && key != fastcodec.DescribeTopicPartitions {
		return nil, errNoElement
	}
	return m.without(room(len(frame)), frame, body, elements)
}
