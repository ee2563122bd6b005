// Error codes that are normal if a retry for the same key succeeds.

package talk

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

const (
	// maxAwaited is how many error codes can wait for a retry. Further ones count as errors.
	maxAwaited = 100_000
	// maxOutcomes is how many error codes of a response are compared with those, 0 included.
	maxOutcomes = 1 << 20
)

// An attempt holds the fields by which a retry is matched with the failed request. It leaves out
// the keys, since a retry can ask for more of them. A retry can also go to another broker.
type attempt struct {
	client                       netip.Addr
	broker                       netip.AddrPort // only if the request asks for all that this broker has
	clientID, group, transaction string
	api                          fastcodec.APIKey
	keyType                      int8
}

func (x *Exchange) attempt() attempt {
	a := attempt{client: x.Conn.Client.Addr(), clientID: x.Conn.ClientID, group: x.Group, transaction: x.Transaction, api: x.Key, keyType: x.keyType}
	if marksOf(x.Key).lists {
		a.broker = x.Conn.Broker
	}
	return a
}

// outcome is an error code in a response, or a 0 in its place.
type outcome struct {
	key   uint64 // a hash of the group, topic, partition and so on that the code is about
	owner uint64 // the same without the topic and partition
	code  fastcodec.ErrorCode
	place int32 // index in body.places, or -1
}

// subject returns the key of what has failed. A coordinator's error is about a group or transaction,
// although some responses repeat it for each partition. The retry can have other partitions then.
// In share groups, each partition has its own coordinator.
func (o outcome) subject(api fastcodec.APIKey) uint64 {
	switch api {
	case fastcodec.Produce, fastcodec.OffsetCommit, fastcodec.OffsetFetch, fastcodec.OffsetDelete,
		fastcodec.AddPartitionsToTxn, fastcodec.TxnOffsetCommit:
		if isOfCoordinator(o.code) {
			return o.owner
		}
	}
	return o.key
}

var keySeed = maphash.MakeSeed()

// mix returns the hash of a key with one more component.
func mix(key, component uint64) uint64 {
	return maphash.Comparable(keySeed, [2]uint64{key, component})
}

// identify adds a field to the key of its element, if the field says what the element is about.
func (e *element) identify(n *layout.Node, entity layout.Entity) {
	switch entity {
	case layout.EntityGroup, layout.EntityTransaction, layout.EntityResource:
		e.key = mix(e.key, maphash.Bytes(keySeed, n.Content))
		e.owner = e.key
	case layout.EntityTopic:
		e.key = mix(e.key, maphash.Bytes(keySeed, n.Content))
	case layout.EntityTopicID:
		if e.topic == nil { // Metadata has both, and no id before the topic exists
			e.key = mix(e.key, maphash.Bytes(keySeed, n.Content))
		}
	case layout.EntityPartition:
		e.key = mix(e.key, uint64(n.Value))
	}
}

// failure is an error code of a delayed exchange that waits for a retry.
type failure struct {
	of      *delayed
	key     uint64
	code    fastcodec.ErrorCode
	place   string
	retried bool // with success
}

// needsKeys reports whether a response can have to wait for a retry, or can be the awaited one.
func (t *Talk) needsKeys(x *Exchange) bool {
	if t.Exchanged == nil {
		return false
	}
	return slices.ContainsFunc(x.Errors, func(e Error) bool { return isNotYet(x.Key, e.Code) }) || len(t.retries) > 0 && t.retries[x.attempt()] != nil
}

// succeed ends the wait of the failures whose keys have no error in b, the response of x.
func (t *Talk) succeed(x *Exchange, b *body) {
	a := x.attempt()
	awaited := t.retries[a]
	if awaited == nil || x.Fault != "" {
		return
	}
	failed := map[uint64]bool{} // a key can have several codes
	for _, o := range b.outcomes {
		if o.code != 0 && !isStep(x.Key, o.code) {
			failed[o.key], failed[o.subject(x.Key)] = true, true
		}
	}
	for _, o := range b.outcomes {
		if failed[o.key] {
			continue
		}
		for _, key := range [...]uint64{o.key, o.owner} {
			if failed[key] {
				continue
			}
			for _, f := range awaited[key] {
				f.retried = true
				f.of.open--
			}
			delete(awaited, key)
		}
	}
	if len(awaited) == 0 {
		delete(t.retries, a)
	}
}

// await makes d wait for a retry of each key that isn't ready in b, the response of its exchange.
func (t *Talk) await(d *delayed, b *body) {
	for _, o := range b.outcomes {
		if !isNotYet(d.exchange.Key, o.code) || t.awaited == maxAwaited {
			continue
		}
		f := failure{of: d, key: o.subject(d.exchange.Key), code: o.code}
		if o.place >= 0 {
			f.place = strings.TrimPrefix(b.places[o.place].text, "-")
		}
		d.failures = append(d.failures, f)
		t.awaited++
	}
	if d.open = len(d.failures); d.open == 0 {
		return
	}
	a := d.exchange.attempt()
	if t.retries[a] == nil {
		t.retries[a] = map[uint64][]*failure{}
	}
	awaited := t.retries[a]
	for i := range d.failures {
		f := &d.failures[i]
		awaited[f.key] = append(awaited[f.key], f)
	}
}

// settle ends the wait of d, and tells its exchange which keys were retried with success.
func (t *Talk) settle(d *delayed) {
	x := &d.exchange
	t.awaited -= len(d.failures)
	if d.open > 0 {
		a := x.attempt()
		awaited := t.retries[a]
		for _, f := range d.failures {
			if f.retried {
				continue
			}
			if awaited[f.key] = awaited[f.key][1:]; len(awaited[f.key]) == 0 {
				delete(awaited, f.key)
			}
		}
		if len(awaited) == 0 {
			delete(t.retries, a)
		}
	}
	var lasting, retried []Error
	for _, e := range x.Errors {
		bad, good := e.split(d.failures)
		if bad.Count > 0 {
			lasting = append(lasting, bad)
		}
		if good.Count > 0 {
			retried = append(retried, good)
		}
	}
	if x.Normal = len(lasting) == 0; !x.Normal {
		x.Errors, x.Retried = lasting, retried
	}
}

// split divides the places of an error into those where it has lasted, and those where a retry has
// succeeded.
func (e Error) split(failures []failure) (lasting, retried Error) {
	lasting.Code, retried.Code = e.Code, e.Code
	for _, f := range failures {
		if f.code != e.Code {
			continue
		}
		half := &lasting
		if f.retried {
			half = &retried
		}
		if lasting.Count+retried.Count == 0 {
			half.Text = e.Text
		}
		half.Count++
		if f.place != "" && len(half.Places) < maxPlaces {
			half.Places = append(half.Places, f.place)
		}
	}
	if retried.Count == 0 {
		return e, retried
	}
	lasting.Count = e.Count - retried.Count // also those that exceeded maxAwaited
	return lasting, retried
}
