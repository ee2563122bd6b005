// Package scram has the SASL mechanisms SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802) for package
// client. It is separate so that other programs don't link github.com/xdg-go/scram.
//
//	c, err := client.Dial(ctx, address, client.Options{SASL: scram.SHA512(user, password)})
package scram

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/xdg-go/scram"

	"github.com/kafkawire/kafkawire/fastcodec/client"
)

// maxIterations bounds the hashing that a peer can ask for, which no context interrupts.
// Kafka allows 16,384.
const maxIterations = 1 << 20

// SHA256 returns the mechanism SCRAM-SHA-256.
func SHA256(user, password string) *client.Mechanism {
	return mechanism("SCRAM-SHA-256", scram.SHA256, user, password)
}

// SHA512 returns the mechanism SCRAM-SHA-512.
func SHA512(user, password string) *client.Mechanism {
	return mechanism("SCRAM-SHA-512", scram.SHA512, user, password)
}

func mechanism(name string, hash scram.HashGeneratorFcn, user, password string) *client.Mechanism {
	// Kafka hashes the password's UTF-8 as it is, without SASLprep.
	credentials, err := hash.NewClientUnprepped(user, password, "")
	return &client.Mechanism{Name: name, Start: func(context.Context) ([]byte, client.Step, error) {
		if err != nil {
			return nil, nil, err
		}
		conversation := credentials.NewConversation()
		first, err := conversation.Step("")
		return []byte(first), func(challenge []byte) ([]byte, error) { return step(conversation, string(challenge)) }, err
	}}
}

func step(conversation *scram.ClientConversation, challenge string) ([]byte, error) {
	for attribute := range strings.SplitSeq(challenge, ",") {
		if count, ok := strings.CutPrefix(attribute, "i="); ok {
			if n, _ := strconv.Atoi(count); n > maxIterations {
				return nil, fmt.Errorf("the peer asks for %d iterations, above the limit of %d", n, maxIterations)
			}
		}
	}
	reply, err := conversation.Step(challenge)
	if err != nil {
		return nil, fmt.Errorf("%.200q", err) // it may repeat the peer's text
	}
	if conversation.Valid() {
		return nil, nil
	}
	return []byte(reply), nil
}
