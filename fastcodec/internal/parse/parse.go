// Package parse reads the bodies of the requests and responses of packages proxy and relay.
package parse

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// Request parses the body of a request into m. Errors that blame the caller name it as who.
func Request(m fastcodec.Message, body []byte, key fastcodec.APIKey, version int16, who string) error {
	return parse(m, body, key, version, who, "Request", "Response")
}

// Response is like [Request], for the body of a response.
func Response(m fastcodec.Message, body []byte, key fastcodec.APIKey, version int16, who string) error {
	return parse(m, body, key, version, who, "Response", "Request")
}

// parse parses body into m, unless m is the API's view of the opposite direction: that often
// parses without an error, and shows a filter nothing. A program may use any other view on purpose.
func parse(m fastcodec.Message, body []byte, key fastcodec.APIKey, version int16, who, direction, opposite string) error {
	if named, ok := m.(interface{ MessageName() string }); ok {
		if api, ok := strings.CutSuffix(named.MessageName(), opposite); ok && api == key.String() {
			return fmt.Errorf("%s parsed a %v%s as a %s: %w", who, key, direction, named.MessageName(), fastcodec.ErrWrongBody)
		}
	}
	err := m.Parse(body, version)
	if e, ok := errors.AsType[*fastcodec.Error](err); ok && e.Message != key.String()+direction {
		return fmt.Errorf("%s parsed a %v%s as a %s: %w", who, key, direction, e.Message, err)
	}
	return err
}
