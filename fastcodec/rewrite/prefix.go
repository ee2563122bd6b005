package rewrite

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// Tenant returns Edits that give a client's topics, groups and transactional ids the prefix name + ".".
// So several tenants can share a cluster without seeing each other's names. Package proxy also keeps
// them from changing the cluster's settings. With a Rewriter alone, the brokers' ACLs must do that.
//
// The name must not be empty, and can have only ASCII letters, digits and "-". With a dot, the
// tenant "shop" would reach the names of "shop.eu". Kafka doesn't create "shop_eu.orders" if
// "shop.eu.orders" exists, so with an underscore, "shop" could block and detect the topics of "shop_eu".
// Kafka allows no other character in a topic's name.
//
// Brokers drop dead letters unless the topic's name begins with their errors.deadletterqueue.topic.name.prefix,
// so package proxy refuses other dead-letter topics. It can read that setting only if the client has DESCRIBE_CONFIGS on
// the cluster. Otherwise it refuses the names that would lose their leading "dlq.", and logs a warning for others.
//
// With an error, the Edits hide all names.
func Tenant(name string) (Edits, error) {
	if name == "" {
		return prefixAll(""), errors.New("rewrite: the tenant's name is empty")
	}
	if rest := strings.TrimLeft(name, tenantCharacters); rest != "" {
		return prefixAll(""), fmt.Errorf(`rewrite: tenant %q has %.1q, want only ASCII letters, digits and "-"`, name, rest)
	}
	return prefixAll(name + "."), nil
}

func prefixAll(prefix string) Edits {
	names := Prefix(prefix)
	return Edits{Topics: names, Groups: names, Transactions: names}
}

const tenantCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

// Prefix returns Names that add a prefix in requests and remove it in responses. Names
// without the prefix are hidden from responses. Regular expressions get the prefix too,
// unless Response is replaced.
//
// An empty prefix, as for a user who is missing from a map, hides all names.
//
// To keep clients apart, use [Tenant]. With Prefix alone, "team1" reaches the names of "team10".
func Prefix(prefix string) Names {
	if prefix == "" {
		return Names{Request: hideAll, Response: hideAll}
	}
	p := namePrefix(prefix)
	return Names{Request: p.add, Response: p.remove, Prefixes: true}
}

func hideAll(_, _ []byte) ([]byte, Action) { return nil, Hide }

// namePrefix has the functions of Prefix. Unlike a closure, a method has the same code pointer
// wherever Prefix is inlined, which sameCode relies on.
type namePrefix []byte

func (p namePrefix) add(old, scratch []byte) ([]byte, Action) {
	return append(append(scratch, p...), old...), Replace
}

func (p namePrefix) remove(old, _ []byte) ([]byte, Action) {
	name, ok := bytes.CutPrefix(old, p)
	if !ok {
		return nil, Hide
	}
	return name, Replace
}

var addsPrefix, removesPrefix NameFunc = namePrefix(nil).add, namePrefix(nil).remove

// sameCode reports whether f and g are the same method, of any receivers.
func sameCode(f, g NameFunc) bool {
	return reflect.ValueOf(f).Pointer() == reflect.ValueOf(g).Pointer()
}

// prefix returns what Request adds and Response removes. It returns nil unless the client sees names as
// Prefix shows them. Request can be another function than that of Prefix, and refuse some names.
func (n *Names) prefix(scratch []byte) []byte {
	if !n.Prefixes || n.Request == nil || !sameCode(n.Response, removesPrefix) {
		return nil
	}
	prefix, added := n.Request([]byte{}, scratch)
	if rest, removed := n.Response(prefix, nil); added != Replace || removed != Replace || len(rest) > 0 {
		return nil
	}
	return prefix
}

// purePrefix returns the prefix if n is as Prefix has returned it, and otherwise "".
func (n *Names) purePrefix() string {
	if !sameCode(n.Request, addsPrefix) {
		return ""
	}
	return string(n.prefix(nil))
}

func (n *Names) isPrefix() bool { return n.purePrefix() != "" }
