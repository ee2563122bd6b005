package main

import (
	"context"
	"log"
	"strings"
	"time"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

type recordFunc = func(records.Record, *records.Edit)

func encrypted(topic string) bool { return strings.HasSuffix(topic, ".secret") }

// encryption stores the values of some topics with AES-GCM. The first source has the keys for new records.
func encryption(sources []keySource) *proxy.Handler {
	keys := &keyring{sources: sources, keys: map[string]*key{}}
	var h proxy.Handler
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { r.EditRecords(withKey(keys.getIfRoom, r.Hold, encrypt)) })
	fetched := func(r *proxy.Response) { r.EditRecords(withKey(keys.get, r.Hold, decrypt)) }
	h.HandleResponse(fastcodec.Fetch, fetched)
	h.HandleResponse(fastcodec.ShareFetch, fetched)
	h.HandleResponse(fastcodec.Metadata, func(r *proxy.Response) { hideLeaders(keys, r) })
	return &h
}

// withKey edits the records of encrypted topics. If a key is missing, it holds the frame.
func withKey(get func(topic string) *key, hold func() (resume func()), edit func(string, *key) recordFunc) rewrite.RecordsFunc {
	return func(t rewrite.Topic) recordFunc {
		if !encrypted(t.Name) {
			return nil
		}
		k := get(t.Name)
		if k == nil { // the producer asks for Metadata, and hideLeaders fetches the key if the topic exists
			return func(_ records.Record, e *records.Edit) { e.Refuse(fastcodec.CodeUnknownTopicOrPartition) }
		}
		if !k.ready() {
			context.AfterFunc(k.loading, hold())
			return nil
		}
		return edit(t.Name, k)
	}
}

func encrypt(_ string, k *key) recordFunc {
	var value []byte
	return func(r records.Record, e *records.Edit) {
		if r.Value() != nil { // compaction has to recognize tombstones
			value = k.ciphers[0].Seal(value[:0], nil, r.Value(), r.Key())
			e.ReplaceValue(value)
		}
	}
}

// undecryptable is the code for a record that no key opens. Clients report it to the application.
const undecryptable = fastcodec.CodeResourceNotFound

// decrypt stops a consumer at a record that can't be decrypted. If the record were left out, the
// consumer would commit an offset after it.
func decrypt(topic string, k *key) recordFunc {
	buffer := []byte{} // not nil, since an empty value is no tombstone
	return func(r records.Record, e *records.Edit) {
		if r.Value() == nil {
			return
		}
		for _, aead := range k.ciphers {
			if value, err := aead.Open(buffer[:0], nil, r.Value(), r.Key()); err == nil {
				buffer = value
				e.ReplaceValue(value)
				return
			}
		}
		e.Refuse(undecryptable)
		if minute := time.Now().Unix() / 60; k.logged.Swap(minute) != minute {
			log.Printf("consumers of %q stop at offset %d: it was written with another secret, or without the gateway", topic, r.Offset())
		}
	}
}

// hideLeaders shows topics without leaders until their keys have arrived. Clients then go on
// with their other topics, where a held frame would stop the whole connection.
func hideLeaders(keys *keyring, r *proxy.Response) {
	resp, ok := r.View[metadata.Response]()
	if !ok {
		return
	}
	var waiting []int // the indexes of the topics without a key
	for i := range resp.Topics().Len() {
		t := resp.Topics().At(i)
		if name := string(t.Topic()); t.Partitions().Len() > 0 && encrypted(name) && !keys.get(name).ready() {
			waiting = append(waiting, i)
		}
	}
	if len(waiting) == 0 {
		return
	}
	r.Edit[metadata.Response](func(d *metadata.ResponseData) {
		for _, i := range waiting {
			for j := range d.Topics[i].Partitions {
				p := &d.Topics[i].Partitions[j]
				p.LeaderID, p.ErrorCode = -1, fastcodec.CodeLeaderNotAvailable
			}
		}
	})
}
