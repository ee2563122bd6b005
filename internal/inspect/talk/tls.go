// What the unencrypted parts of a TLS connection tell.

package talk

import (
	"encoding/binary"
	"fmt"
	"time"
)

// The types of TLS records (RFC 8446, section 5.1).
const (
	recordChangeCipher = 20 + iota
	recordAlert
	recordHandshake
	recordData

	recordHeader = 5
)

// isRecord reports whether b begins with a TLS record.
func isRecord(b []byte) bool {
	return len(b) >= 3 && recordChangeCipher <= b[0] && b[0] <= recordData && b[1] == 3 && b[2] <= 4
}

// isOldHello reports whether b begins with a ClientHello in the form of SSL 2 (RFC 5246, E.2).
func isOldHello(b []byte) bool {
	return len(b) >= 5 && b[0] >= 0x80 && b[2] == 1 && (b[3] == 3 || b[3] == 0 && b[4] == 2)
}

// handshake follows the records of a TLS connection.
type handshake struct {
	sides   [2]records
	tls13   bool   // the broker was the first to send an encrypted record
	done    bool   // the client has finished its part
	over    bool   // later records tell nothing
	changed bool   // the broker has sent ChangeCipherSpec
	late    bool   // the connection is older than maxHandshake
	failure string // by an alert
	warning string // the last alert that needn't end the handshake
}

// maxHandshake is how long a handshake is taken to last. A broker's later alert ends an idle connection.
const maxHandshake = 10 * time.Second

// records splits one direction into records.
type records struct {
	head      []byte // of the current record: its header, and the two bytes of an alert
	skip      int    // bytes until the next record
	lost      bool   // the boundaries are no longer known
	encrypted bool   // a record of type recordData was seen
}

// take reads the next bytes of one side.
func (h *handshake) take(side int, b []byte) {
	// A segment that is just an alert is recognized even after a gap.
	if len(b) == recordHeader+2 && isRecord(b) && b[0] == recordAlert && !h.over {
		h.sides[side] = records{}
	}
	for r := &h.sides[side]; len(b) > 0 && !r.lost && !h.over; {
		if n := min(r.skip, len(b)); n > 0 {
			r.skip, b = r.skip-n, b[n:]
			continue
		}
		if r.head, b = append(r.head, b[0]), b[1:]; len(r.head) < recordHeader {
			continue
		}
		switch size := int(binary.BigEndian.Uint16(r.head[3:])); {
		case isOldHello(r.head):
			r.skip = 2 + int(binary.BigEndian.Uint16(r.head)&0x7fff) - recordHeader
		case !isRecord(r.head):
			r.lost = true
		case r.head[0] != recordAlert || size != 2:
			r.skip = size
			h.record(side, r.head[0], size)
		case len(r.head) < recordHeader+size:
			continue
		default:
			h.alert(side, r.head[recordHeader], r.head[recordHeader+1])
		}
		r.head = r.head[:0]
	}
}

// lose notes that the next n bytes of one side are missing.
func (h *handshake) lose(side, n int) {
	r := &h.sides[side]
	r.skip -= n
	r.lost = r.lost || r.skip < 0
}

// record notes a record whose content can't be read.
func (h *handshake) record(side int, kind byte, size int) {
	if kind != recordData {
		// TLS 1.2 ends with ChangeCipherSpec and one more record. In TLS 1.3 the former means nothing.
		if side == fromBroker && !h.tls13 {
			h.done, h.changed = h.done || h.changed, kind == recordChangeCipher
		}
		return
	}
	client := &h.sides[fromClient]
	if side == fromBroker && !client.encrypted && !client.lost {
		h.tls13, h.done = true, false
		return
	}
	// TLS 1.3 encrypts alerts: 2 bytes, the type and a tag of 16. Java pads with 16 more. No
	// handshake message or Kafka frame that could stand here has one of these sizes.
	alert := h.tls13 && (size == 19 || size == 35)
	const unnamed = "TLS 1.3 encrypts the alert, so the capture doesn't tell which"
	switch {
	case alert && side == fromClient && !client.encrypted:
		h.failure = "the client answered the broker's certificate with an alert; " + unnamed + ": usually an unknown CA (unknown_ca), or a wrong host name"
	case alert && side == fromBroker && !h.late && !client.lost:
		h.failure = "the broker answered the client's last step with an alert; " + unnamed + ": usually the client's certificate is missing or not trusted"
	}
	client.encrypted, h.done, h.over = true, true, alert || side == fromBroker
}

// alert notes an alert that isn't encrypted.
func (h *handshake) alert(side int, level, code byte) {
	const warning, closeNotify = 1, 0
	if code == closeNotify {
		return
	}
	text, ok := alerts[code]
	if !ok {
		text = fmt.Sprint(code)
	}
	text = fmt.Sprintf("the %s sent the alert %s", sideNames[side], text)
	if level == warning {
		h.warning = text
	} else {
		h.failure, h.over = text, true
	}
}

// alerts has the names of RFC 8446, section 6, and of earlier versions, and what to check.
var alerts = map[byte]string{
	10: "unexpected_message", 20: "bad_record_mac", 21: "decryption_failed", 22: "record_overflow", 30: "decompression_failure",
	41: "no_certificate", 43: "unsupported_certificate", 44: "certificate_revoked", 47: "illegal_parameter", 49: "access_denied",
	50: "decode_error", 51: "decrypt_error", 60: "export_restriction", 71: "insufficient_security", 80: "internal_error",
	86: "inappropriate_fallback", 90: "user_canceled", 100: "no_renegotiation", 109: "missing_extension",
	110: "unsupported_extension", 111: "certificate_unobtainable", 113: "bad_certificate_status_response",
	114: "bad_certificate_hash_value", 115: "unknown_psk_identity", 120: "no_application_protocol",

	40:  "handshake_failure: compare the cipher suites, TLS versions and certificates of both sides",
	42:  "bad_certificate: its peer's certificate is missing or not accepted",
	45:  "certificate_expired: its peer's certificate has expired, or isn't valid yet",
	46:  "certificate_unknown: it doesn't accept its peer's certificate, as with an unknown CA or a wrong host name",
	48:  "unknown_ca: its peer's certificate is from an unknown CA; see its truststore",
	70:  "protocol_version: they have no TLS version in common; see ssl.enabled.protocols",
	112: "unrecognized_name: it doesn't serve the host name that the client asked for",
	116: "certificate_required: it wants a client certificate; see ssl.client.auth",
}

// whyTLS is why for a client that speaks TLS.
func (c *conn) whyTLS() (text string, failed bool) {
	h, broker := c.tls, &c.sides[fromBroker]
	switch {
	case h.failure != "":
		return "the TLS handshake failed: " + h.failure, true
	case broker.lostEnd == 0 && len(broker.begin) >= recordHeader && !isRecord(broker.begin):
		return fmt.Sprintf("the client speaks TLS, but this port answers %q", broker.begin), true
	case h.done || h.sides[fromClient].lost || h.sides[fromBroker].lost:
		return encrypted, false
	case !c.closed:
		return "the capture ends during the TLS handshake, and doesn't tell its outcome", false
	case h.warning != "":
		return fmt.Sprintf("closed by the %s during the TLS handshake, after %s", sideNames[c.closer], h.warning), true
	case c.closer == fromClient || broker.offset > 0 || c.route.tls:
		return fmt.Sprintf("closed by the %s during the TLS handshake; the capture doesn't tell why", sideNames[c.closer]), true
	case c.t.served[c.Broker] != nil:
		return "the client speaks TLS, but this port doesn't: it answers others in plaintext; use the port of a TLS listener", true
	}
	return "closed by the broker without an answer to the TLS hello; the capture doesn't tell why: a listener without TLS does this, and so does a load balancer without a backend", true
}

const encrypted = "encrypted by TLS: it can't be read"
