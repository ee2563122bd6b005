// The requests that wait for their responses.

package identify

import (
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
)

const (
	maxAsked  = 1 << 16 // correlation ids in Reader.asked, and in Reader.earlier
	maxSameID = 256     // open requests per correlation id, including the latest
)

// openRequest is a request without a response so far.
type openRequest struct {
	key     fastcodec.APIKey
	version int16
}

// request remembers a request, and returns it as the only reading.
func (r *Reader) request(b []byte, x Reading) []Reading {
	_, _, id, _, ok := fastcodec.PeekRequest(b)
	if !ok {
		return []Reading{x}
	}
	if r.asked == nil {
		r.asked = map[int32]openRequest{}
	}
	previous, shared := r.asked[id]
	if shared {
		r.keepEarlier(id, previous)
	}
	if shared || len(r.asked) < maxAsked {
		r.asked[id] = openRequest{x.Key, x.Version}
	}
	return []Reading{x}
}

// keepEarlier remembers a request whose correlation id a later one has taken. At maxSameID it
// forgets the oldest request with that id. At maxAsked it forgets all earlier requests. Otherwise
// requests with acks 0, which are never answered, would keep out new ones.
func (r *Reader) keepEarlier(id int32, q openRequest) {
	if r.earlier == nil || len(r.earlier) == maxAsked {
		r.earlier = map[int32][]openRequest{}
	}
	all := r.earlier[id]
	if len(all) == maxSameID-1 {
		all = slices.Delete(all, 0, 1)
	}
	r.earlier[id] = append(all, q)
}

// takeEarlier removes and returns the last of the earlier requests that a complete payload answers.
// It reports false if there is none, or if the payload also answers the latest request with its id.
func (r *Reader) takeEarlier(id int32, b []byte) (openRequest, bool) {
	all := r.earlier[id]
	if latest, ok := r.asked[id]; len(all) == 0 || ok && r.answers(b, latest) {
		return openRequest{}, false
	}
	for i, q := range slices.Backward(all) {
		if r.answers(b, q) {
			r.earlier[id] = slices.Delete(all, i, i+1)
			if len(all) == 1 {
				delete(r.earlier, id)
			}
			return q, true
		}
	}
	return openRequest{}, false
}

// answers reports whether the response to a request takes up the whole payload.
func (r *Reader) answers(b []byte, q openRequest) bool {
	checked := r.checked
	fits := func(_ []byte, version int16) bool { return r.fits(b, q.key, version) }
	const header = 4 // of ApiVersions, the only response whose version can differ from the request's
	if !fits(b, fastcodec.ResponseBodyVersion(q.key, q.version, b[header:], fits)) {
		return false
	}
	r.checked = checked // only misfits count, or a long, valid input would reach maxChecked
	return true
}
