package capture

import (
	"bytes"
	"regexp"
	"sync"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// textToken matches the messages of PLAIN, and those of SCRAM and OAUTHBEARER. It matches no request
// or response, since their headers and lengths have more control characters.
var textToken = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\P{Cc}*\x00\P{Cc}+\x00\P{Cc}+|[nycrv][,=][\P{Cc}\x01]+)$`)
})

// A GSSAPI token that has a ticket begins with gssTag, a length of up to three bytes, and kerberosOID.
const (
	gssTag      = 0x60
	kerberosOID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
)

// IsToken reports whether f holds a SASL token without a header, as frames do after SaslHandshake v0.
// It goes by the content, since the input may lack the handshake.
func (f *Frame) IsToken() bool {
	if f.Message != nil || len(f.Data) <= fastcodec.SizePrefix {
		return false
	}
	payload := f.Data[fastcodec.SizePrefix:]
	if payload[0] == gssTag && bytes.Contains(payload[:min(len(payload), 4+len(kerberosOID))], []byte(kerberosOID)) {
		return true
	}
	return textToken().Match(payload)
}
