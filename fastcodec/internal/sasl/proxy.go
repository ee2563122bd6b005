// What package login and package proxy tell each other.

package sasl

import (
	"context"
	"math"

	"github.com/kafkawire/kafkawire/fastcodec"
)

// A Refusal is a Handler's response that refuses a step of a login. The proxy logs Cause,
// which the client doesn't get.
type Refusal struct {
	fastcodec.Appender
	Cause error
}

// Answered is the key of no API. A Handler that has a request function for it lets no login reach a broker.
const Answered fastcodec.APIKey = math.MinInt16 + 1

type nameClaimKey struct{}

// WithNameClaim returns a context for sessions in which a JWT's user is named by claim.
func WithNameClaim(ctx context.Context, claim string) context.Context {
	if claim == "" {
		return ctx
	}
	return context.WithValue(ctx, nameClaimKey{}, claim)
}

// NameClaim returns the claim that names a JWT's user in the session with that context.
func NameClaim(ctx context.Context) string {
	if claim, ok := ctx.Value(nameClaimKey{}).(string); ok {
		return claim
	}
	return subject
}
