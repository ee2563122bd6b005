// The string types of a certificate's subject.

package proxy

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
)

// The names are what X500Principal.getName of Java 25.0.3 returns for the subjects.
func TestSubjectsAreDecodedByTheirStringType(t *testing.T) {
	for _, test := range []struct{ kind, want, subject string }{
		{"T61String", `CN=Müller`, "3011310f300d060355040314064dfc6c6c6572"},
		{"another T61String", `CN=Möller`, "3011310f300d060355040314064df66c6c6572"},
		{"UTF-8 in a T61String", `CN=MÃ¼ller`, "30123110300e060355040314074dc3bc6c6c6572"},
		{"BMPString", `CN=svc_orders`, "301f311d301b06035504031e14007300760063005f006f00720064006500720073"},
		{"BMPString with the bytes of root", `CN=牯潴`, "300f310d300b06035504031e04726f6f74"},
		{"BMPString with the bytes of kafka-ui", `CN=歡晫愭畩`, "30133111300f06035504031e086b61666b612d7569"},
		{"BMPString with a final NUL", `CN=a\00`, "300f310d300b06035504031e0400610000"},
		{"BMPString with special characters", `CN=\ \,`, "300f310d300b06035504031e040020002c"},
		// Package x509 accepts the following since Go 1.27.
		{"GeneralString", `CN=Müller`, "3011310f300d06035504031b064dfc6c6c6572"},
		{"tag 12 of another class", `CN=#8c04726f6f74`, "300f310d300b06035504038c04726f6f74"},
		{"constructed UTF8String", `CN=#2c040c026162`, "300f310d300b06035504032c040c026162"},
		{"UniversalString", `CN=#1c0400000061`, "300f310d300b06035504031c0400000061"},
	} {
		raw, err := hex.DecodeString(test.subject)
		if got := subjectName(raw); err != nil || got != test.want {
			t.Errorf("%s: %s, %v, want %s", test.kind, got, err, test.want)
		}
	}
}

var (
	printableText = regexp.MustCompile(`^[a-zA-Z0-9 '()+,./:=?-]*$`)
	numericText   = regexp.MustCompile(`^[0-9 ]*$`)
)

// stringValues returns text in each string type that can hold it.
func stringValues(text []rune) []asn1.RawValue {
	const tagUniversalString = 28
	var latin1, ucs2, ucs4 []byte
	for _, r := range text {
		latin1 = append(latin1, byte(r))
		ucs2 = binary.BigEndian.AppendUint16(ucs2, uint16(r))
		ucs4 = binary.BigEndian.AppendUint32(ucs4, uint32(r))
	}
	highest := slices.Max(text)
	var values []asn1.RawValue
	for _, form := range []struct {
		tag   int
		bytes []byte
		fits  bool
	}{
		{asn1.TagUTF8String, []byte(string(text)), true},
		{asn1.TagNumericString, latin1, numericText.MatchString(string(text))},
		{asn1.TagPrintableString, latin1, printableText.MatchString(string(text))},
		{asn1.TagIA5String, latin1, highest <= 0x7f},
		{asn1.TagT61String, latin1, highest <= 0xff},
		{asn1.TagGeneralString, latin1, highest <= 0xff},
		{asn1.TagBMPString, ucs2, highest <= 0xffff},
		{tagUniversalString, ucs4, true},
	} {
		if form.fits {
			values = append(values, asn1.RawValue{Tag: form.tag, Bytes: form.bytes})
		}
	}
	return values
}

func TestDifferentTextsNeverGetOneName(t *testing.T) {
	// The bytes or the spelling of many of these pieces are the text of others.
	pieces := []string{"a", "b", "慢", "ü", "ö", "Ã¼", "쎼", "\x00", `\`, "0", "00", "#120130", " ", "\r", ",", "+", "\ufeff", "\ufffd", "\U00010061"}
	random := rand.New(rand.NewPCG(1, 2))
	textOf := make(map[string]string)
	for range 5000 {
		text := ""
		for range 1 + random.IntN(4) {
			text += pieces[random.IntN(len(pieces))]
		}
		for _, value := range stringValues([]rune(text)) {
			raw, err := asn1.Marshal(pkix.RDNSequence{{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: value}}})
			if err != nil {
				t.Fatal(err)
			}
			name := subjectName(raw)
			if other, ok := textOf[name]; ok && other != text {
				t.Fatalf("%q with tag %d gets the name %q, as %q does", text, value.Tag, name, other)
			}
			textOf[name] = text
		}
	}
}
