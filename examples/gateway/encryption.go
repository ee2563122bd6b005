package main

import (
	"context"
	"crypto/cipher"
	"log"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/proxy"
	"github.com/kafkawire/kafkawire/fastcodec/records"
	"github.com/kafkawire/kafkawire/fastcodec/rewrite"
)

type recordFunc = func(records.Record, *records.Edit)

func encrypted(topic string) bool { return strings.HasSuffix(topic, ".secret") }

// encryption stores the values of some topics with AES-GCM. fetchKey may take long.
func encryption(fetchKey func(topic string) ([]byte, error)) *proxy.Handler {
	keys := &keyring{fetch: fetchKey, keys: map[string]*key{}}
	var h proxy.Handler
	h.HandleRequest(fastcodec.Produce, func(r *proxy.Request) { r.EditRecords(withKey(keys, r.Hold, encrypt)) })
	fetched := func(r *proxy.Response) { r.EditRecords(withKey(keys, r.Hold, decrypt)) }
	h.HandleResponse(fastcodec.Fetch, fetched)
	h.HandleResponse(fastcodec.ShareFetch, fetched)
	h.HandleResponse(fastcodec.Metadata, func(r *proxy.Response) { hideLeaders(keys, r) })
	return &h
}

// withKey edits the records of encrypted topics. If a key is missing, it holds the frame.
func withKey(keys *keyring, hold func() (resume func()), edit func(string, cipher.AEAD) recordFunc) rewrite.RecordsFunc {
	return func(t rewrite.Topic) recordFunc {
		if !encrypted(t.Name) {
			return nil
		}
		k := keys.get(t.Name)
		if !k.ready() {
			context.AfterFunc(k.loading, hold())
			return nil
		}
		return edit(t.Name, k.aead)
	}
}

func encrypt(_ string, aead cipher.AEAD) recordFunc {
	var value []byte
	return func(r records.Record, e *records.Edit) {
		if r.Value() != nil { // compaction has to recognize tombstones
			value = aead.Seal(value[:0], nil, r.Value(), r.Key())
			e.SetValue(value)
		}
	}
}

// decrypt leaves out records that can't be decrypted. They stay on the broker.
func decrypt(topic string, aead cipher.AEAD) recordFunc {
	buffer, logged := []byte{}, false // not nil, since an empty value is no tombstone
	return func(r records.Record, e *records.Edit) {
		if r.Value() == nil {
			return
		}
		value, err := aead.Open(buffer[:0], nil, r.Value(), r.Key())
		if err == nil {
			buffer = value
			e.SetValue(value)
			return
		}
		e.Drop()
		if !logged {
			log.Printf("leaving out records of %q, the first at offset %d: %v", topic, r.Offset(), err)
			logged = true
		}
	}
}

// hideLeaders shows topics without leaders until their keys have arrived. Clients then go on
// with their other topics, where a held frame would stop the whole connection.
func hideLeaders(keys *keyring, r *proxy.Response) {
	var resp metadata.Response
	if r.Parse(&resp) != nil {
		return
	}
	var data metadata.ResponseData
	for i := range resp.Topics().Len() {
		t := resp.Topics().At(i)
		if name := string(t.Topic()); t.Partitions().Len() == 0 || !encrypted(name) || keys.get(name).ready() {
			continue
		}
		if data.Topics == nil {
			resp.CopyTo(&data)
		}
		for j := range data.Topics[i].Partitions {
			p := &data.Topics[i].Partitions[j]
			p.LeaderID, p.ErrorCode = -1, fastcodec.CodeLeaderNotAvailable
		}
	}
	if data.Topics != nil {
		r.Replace(&data)
	}
}
