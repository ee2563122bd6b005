// Package identify finds out what bytes are: the text form in which they were copied, another
// protocol, or which of Kafka's messages.
//
//	data, err := identify.Decode([]byte("AAAACgASAAIAAAAH//8="))
//	r := identify.Reader{Known: identify.Known{Key: fastcodec.NoAPI, Version: fastcodec.NoVersion}}
//	payload := data[fastcodec.SizePrefix:]
//	best := r.Read(payload, len(payload))[0] // ApiVersions request v2
package identify

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// CheckProtocol returns an error that names what data is, if Protocol knows it.
func CheckProtocol(data []byte) error {
	what, more := Protocol(data)
	switch {
	case what == "":
		return nil
	case more == "":
		return fmt.Errorf("this is %s, not a Kafka frame", what)
	}
	return errors.New("this is " + what + ", not a Kafka frame: " + more)
}

// Protocol returns what data is, such as "an HTTP request", if it begins like another protocol
// or file that people mistake for frames. more is a hint for them, or "".
func Protocol(data []byte) (what, more string) {
	begins := func(texts ...string) bool {
		for _, text := range texts {
			if bytes.HasPrefix(data, []byte(text)) {
				return true
			}
		}
		return false
	}
	const sizeAt, magic, least = 8, 16, 49 // offsets in a record batch, and its smallest size
	switch {
	case begins("\x16\x03"):
		what, more = "a TLS handshake", "the connection is encrypted"
		if len(data) > 5 && data[5] == 1 {
			what = "a TLS ClientHello"
		}
	case begins("\x14\x03", "\x15\x03", "\x17\x03"):
		what, more = "a TLS record", "the connection is encrypted"
	case begins("GET ", "HEAD ", "POST ", "PUT ", "DELETE ", "CONNECT ", "OPTIONS ", "PATCH ", "PRI * HTTP/"):
		what = "an HTTP request"
	case begins("HTTP/"):
		what = "an HTTP response"
	case begins("SSH-"):
		what = "an SSH greeting"
	case begins("PROXY ", "\r\n\r\n\x00\r\nQUIT\n"):
		what, more = "a PROXY protocol header", "frames follow it"
	case begins("*1\r\n$", "*2\r\n$", "*3\r\n$", "PING\r\n"):
		what = "a Redis command"
	case begins("\xa1\xb2\xc3\xd4", "\xd4\xc3\xb2\xa1", "\xa1\xb2\x3c\x4d", "\x4d\x3c\xb2\xa1", "\x0a\x0d\x0d\x0a"):
		what, more = "a packet capture", `"kafkawire talk FILE" reads packets`
	case begins("\x00\x00\x00\x00") && len(data) > magic && data[magic] == 2 && binary.BigEndian.Uint32(data[sizeAt:])-least < 1<<24:
		what, more = "a log segment or record batch", `"kafkawire records FILE" lists records`
	}
	return what, more
}
