// Package logins has Handlers that log clients in at a proxy. Copy oauth.go or scram.go:
// each works alone, and offers one mechanism.
package logins
