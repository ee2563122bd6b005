// Package loadtest checks that no load takes a proxy with default settings above its ceiling.
// It has only tests. They need Linux and 20,000 descriptors, and run each proxy in a process of its own:
//
//	KAFKAWIRE_LOAD=1 go test -v ./fastcodec/proxy/internal/loadtest
package loadtest
