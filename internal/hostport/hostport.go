// Package hostport reads addresses of brokers in the forms that Kafka's bootstrap.servers
// takes or that responses have, and returns them in the form that net.Dial takes.
package hostport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// List reads addresses that are separated by commas or white space, and drops repeated ones.
// It fails if there is no address, or if [Parse] refuses any.
func List(text string) ([]string, error) {
	var list []string
	for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || blank(r) }) {
		address, err := Parse(field)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("no address in %q: want HOST:PORT", text)
	}
	return list, nil
}

// Parse reads one address, HOST:PORT. Like Kafka, it ignores surrounding white space and the
// name of a listener, as in PLAINTEXT://kafka1:9092. An empty host is this machine.
func Parse(text string) (string, error) {
	address := strings.TrimFunc(text, blank)
	if listener, rest, ok := strings.Cut(address, "://"); ok && CheckHost(listener) == nil {
		address = rest
	}
	i := strings.LastIndexByte(address, ':')
	if i < 0 || i == len(address)-1 || strings.HasSuffix(address, "]") {
		return "", fmt.Errorf("address %q: missing port, want HOST:PORT", text)
	}
	host := address[:i]
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}
	if err := CheckHost(host); err != nil {
		return "", fmt.Errorf("address %q: %w", text, err)
	}
	port, err := net.LookupPort("tcp", address[i+1:])
	if err != nil || port == 0 {
		return "", fmt.Errorf("address %q: invalid port %q, want 1 to 65535", text, address[i+1:])
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), nil
}

// Join returns the address of a host and port from a response. Like Java's client, it accepts
// an IPv6 address with or without brackets.
func Join(host string, port int) string {
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		inner := host[1 : len(host)-1]
		if ip, err := netip.ParseAddr(inner); err == nil && ip.Is6() {
			host = inner
		}
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// NamesTLS reports whether one of the addresses in text has the name of a TLS listener, such as
// SASL_SSL://. Such a name turns on no TLS.
func NamesTLS(text string) bool { return tlsListener.MatchString(text) }

var tlsListener = regexp.MustCompile(`(?i)(ssl|tls)[\w.-]*://`)

// CheckHost returns an error if host can be neither a host name nor an IP address.
func CheckHost(host string) error {
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	for _, r := range host {
		if r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-._:", r) {
			return fmt.Errorf("invalid character %q in the host", r)
		}
	}
	if strings.Contains(host, ":") {
		return errors.New("too many colons, want HOST:PORT or [IPV6]:PORT")
	}
	if strings.HasPrefix(host, ".") || strings.Contains(host, "..") {
		return errors.New("empty label in the host")
	}
	return nil
}

// blank reports whether r is white space or a byte order mark.
func blank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }
