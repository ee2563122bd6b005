package sasl

import "github.com/kafkawire/kafkawire/fastcodec"

// A Refusal is a Handler's response that refuses a step of a login. The proxy logs Cause,
// which the client doesn't get.
type Refusal struct {
	fastcodec.Appender
	Cause error
}
