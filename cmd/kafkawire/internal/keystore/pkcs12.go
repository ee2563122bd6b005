// The entries of a PKCS#12 store (RFC 7292). The library doesn't tell which certificates beside
// a key are marked as trusted, so this file walks the structure itself.

package keystore

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	legacy "golang.org/x/crypto/pkcs12"
	"software.sslmate.com/src/go-pkcs12"
)

var (
	oidData         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}
	oidKey          = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 1}
	oidEncryptedKey = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 2}
	oidCertificate  = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 3}
	oidKeyID        = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 21}
	oidTrusted      = asn1.ObjectIdentifier{2, 16, 840, 1, 113894, 746875, 1, 1}

	errStructure = errors.New("damaged PKCS#12 store, or not in DER: if keytool reads it, make a copy with keytool -importkeystore")
	// beforeMAC matches the errors that the library returns before it has checked the MAC.
	beforeMAC = regexp.MustCompile(`MAC|P12|PFX|UCS-2|asn1:|trailing`)
)

type pfx struct {
	Version int
	Safes   octets
	MAC     struct {
		Digest     protected
		Salt       []byte
		Iterations int `asn1:"optional"`
	} `asn1:"optional"`
}

type octets struct {
	Type  asn1.ObjectIdentifier
	Bytes []byte `asn1:"tag:0,explicit"`
}

// An item is a safe, or one of the bags in a safe.
type item struct {
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue `asn1:"tag:0,explicit"`
	Attributes []attribute   `asn1:"set,optional"`
}

type attribute struct {
	Type   asn1.ObjectIdentifier
	Values asn1.RawValue
}

// attribute returns the encoded values of an attribute, or "".
func (bag item) attribute(id asn1.ObjectIdentifier) string {
	if i := slices.IndexFunc(bag.Attributes, func(a attribute) bool { return a.Type.Equal(id) }); i >= 0 {
		return string(bag.Attributes[i].Values.Bytes)
	}
	return ""
}

func (bag item) isEncryptedKey() bool { return bag.Type.Equal(oidEncryptedKey) }

func parses[T any](der []byte, into *T) bool {
	_, err := asn1.Unmarshal(der, into)
	return err == nil
}

// parsesItems reads a sequence one item at a time. Unmarshal would first allocate all that it counts.
func parsesItems(der []byte, into *[]item) bool {
	var sequence asn1.RawValue
	_, err := asn1.Unmarshal(der, &sequence)
	for der = sequence.Bytes; err == nil && len(der) > 0; {
		var next item
		der, err = asn1.Unmarshal(der, &next)
		*into = append(*into, next)
	}
	return err == nil
}

func (s *Store) readPKCS12(data []byte, password, keyPassword string) error {
	var file pfx
	rest, err := asn1.Unmarshal(data, &file)
	if err != nil {
		return errStructure
	}
	data = data[:len(data)-len(rest)] // Java ignores trailing bytes, such as a line end
	if file.MAC.Iterations > maxIterations || tooCostly(file.MAC.Digest.Algorithm) {
		return errCost
	}
	bags, complete, err := openSafes(file.Safes.Bytes, password)
	if err != nil {
		return err
	}
	if fields := new(struct{ Version, Safes, MAC asn1.RawValue }); !parses(data, fields) {
		data = withMAC(file.Safes.Bytes, password)
	}
	trusted, err := pkcs12.DecodeTrustStore(data, password)
	switch {
	case err == nil:
		s.Trusted = trusted
		return nil
	case password == "" && complete:
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return errPassword
	case beforeMAC.MatchString(err.Error()):
		return unreadable(err)
	}
	var certs []*x509.Certificate
	if !complete {
		if certs, err = s.readLegacy(data, bags, password); err != nil || len(s.keys) > 0 {
			return err
		}
	}
	return s.addBags(bags, certs, password, keyPassword)
}

func unreadable(err error) error {
	return fmt.Errorf("%.100s; if keytool reads the store, make a copy with keytool -importkeystore", err)
}

// openSafes returns the bags of the safes that are plain or use PBES2, and whether those are all.
func openSafes(der []byte, password string) (bags []item, complete bool, err error) {
	var safes []item
	if complete = parsesItems(der, &safes); !complete {
		return nil, false, errStructure
	}
	for _, safe := range safes {
		var plain []byte
		var encrypted struct {
			Version int
			Content struct {
				Type      asn1.ObjectIdentifier
				Algorithm pkix.AlgorithmIdentifier
				Bytes     []byte `asn1:"tag:0"`
			}
		}
		switch c := &encrypted.Content; {
		case safe.Type.Equal(oidData) && parses(safe.Value.Bytes, &plain) && parsesItems(plain, &bags):
		case !parses(safe.Value.Bytes, &encrypted):
			return nil, false, errStructure
		case tooCostly(c.Algorithm):
			return nil, false, errCost
		default:
			if plain = decryptPBES2(protected{c.Algorithm, c.Bytes}, password); plain == nil {
				complete = false
			} else if !parsesItems(plain, &bags) {
				return nil, false, errPassword
			}
		}
	}
	for _, bag := range bags {
		if key := new(protected); parses(bag.Value.Bytes, key) && tooCostly(key.Algorithm) {
			return nil, false, errCost
		}
	}
	return bags, complete, nil
}

func (s *Store) addBags(bags []item, certs []*x509.Certificate, password, keyPassword string) (err error) {
	keyIDs := make(map[string]bool) // they tell a key's own certificate without the key's password
	for _, bag := range bags {
		if id := bag.attribute(oidKeyID); id != "" && bag.isEncryptedKey() {
			keyIDs[id] = true
		}
	}
	for _, bag := range bags {
		switch cert := new(octets); {
		case !bag.Type.Equal(oidCertificate):
		case !parses(bag.Value.Bytes, cert):
			err = errStructure
		case bag.attribute(oidTrusted) != "":
			s.Trusted, err = s.Skipped.Append(s.Trusted, cert.Bytes)
		case keyIDs[bag.attribute(oidKeyID)]:
			delete(keyIDs, bag.attribute(oidKeyID))
			before := len(certs)
			certs, err = s.Skipped.Append(certs, cert.Bytes)
			s.Trusted = append(s.Trusted, certs[before:]...)
		default:
			certs, err = s.Skipped.Append(certs, cert.Bytes)
		}
		if err != nil {
			return err
		}
	}
	if certs = append(certs, s.Trusted...); len(certs) == 0 {
		return s.Skipped.Note(errors.New("no certificate"))
	}
	for _, bag := range bags {
		var key crypto.PrivateKey
		switch {
		case bag.Type.Equal(oidKey):
			key, err = x509.ParsePKCS8PrivateKey(bag.Value.Bytes)
		case bag.isEncryptedKey():
			if key, err = DecryptKey(bag.Value.Bytes, password, certs[0]); err != nil && keyPassword != "" {
				key, err = DecryptKey(bag.Value.Bytes, keyPassword, certs[0])
			}
		default:
			continue
		}
		s.keyErr = cmp.Or(s.keyErr, err)
		if err == nil {
			s.addKey(key, certs, bag.isEncryptedKey())
		}
	}
	return nil
}

// readLegacy reads certificates under RC2 or 3DES, whose marks no library shows. One tells
// whether there are any, and another gives the names: Java names a trusted certificate by its
// alias, and those of a chain by their subjects.
func (s *Store) readLegacy(data []byte, bags []item, password string) (certs []*x509.Certificate, err error) {
	//lint:ignore SA1019 only its error is used
	_, err = pkcs12.ToPEM(data, password)
	marks := err != nil && strings.Contains(err.Error(), oidTrusted.String())
	blocks, _ := legacy.ToPEM(data, password)
	for _, b := range blocks {
		before := len(certs)
		certs, _ = s.Skipped.Append(certs, b.Bytes) // the block may be a key
		if name := b.Headers["friendlyName"]; marks && name != "" && !strings.Contains(name, "=") {
			s.Trusted = append(s.Trusted, certs[before:]...)
		}
	}
	key, first, rest, err := pkcs12.DecodeChain(data, password) // knows more algorithms, but only one key
	if err == nil {
		s.addKey(key, slices.Insert(rest, 0, first), slices.ContainsFunc(bags, item.isEncryptedKey))
	} else if certs == nil {
		return nil, s.Skipped.Note(unreadable(err))
	}
	return certs, nil
}
