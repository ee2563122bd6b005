package capture

import (
	"bytes"
	"slices"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// StarsNote says that a frame isn't shown as it is.
const StarsNote = "Stars stand for bytes that may be secret. kafkawire json and ask -json show them"

// NodesWithoutSecrets is like Nodes, but each byte of a password, token or key is a star.
// If there is one, starred is a copy of f.Data with the same stars. Otherwise it is nil.
//
// Bytes are hidden if they are secret by the likeliest of f.Guesses, or by any that fits the whole frame.
func (f *Frame) NodesWithoutSecrets() (nodes []layout.Node, starred []byte, err error) {
	if f.IsToken() { // its bytes would be shown as numbers, too
		token := Frame{Frame: layout.Frame{Data: bytes.Clone(f.Data), Response: true, Key: fastcodec.NoAPI}}
		star(token.Data[fastcodec.SizePrefix:])
		nodes, err = token.Nodes()
		return nodes, token.Data, err
	}
	nodes, err = f.Nodes()
	secrets := f.secretsIn(nodes, err != nil)
	for i, g := range f.Guesses {
		if (i == 0 || g.Whole) && hasSecrets(g.Key, g.Response) {
			other := Frame{Frame: layout.Frame{Data: f.Data, Response: g.Response, Key: g.Key, Version: g.Version}}
			otherNodes, otherErr := other.Nodes()
			secrets = append(secrets, other.secretsIn(otherNodes, otherErr != nil)...)
		}
	}
	if len(secrets) == 0 {
		return nodes, nil, err
	}
	// The copy is read before it is changed, so that lengths and checksums are shown as they were.
	clone := *f
	clone.Data = bytes.Clone(f.Data)
	nodes, err = clone.Nodes()
	for _, s := range secrets {
		star(clone.Data[s.from:s.to])
	}
	starUnpacked(nodes)
	return nodes, clone.Data, err
}

// span is a range of the bytes of a frame.
type span struct{ from, to int }

// secretsIn returns where f has secrets, given its nodes. failed says that they end at a fault.
func (f *Frame) secretsIn(nodes []layout.Node, failed bool) (secrets []span) {
	if len(nodes) == 0 {
		return nil
	}
	// In a message that can hold a secret, so can all bytes that no field explains.
	suspect := f.Message == nil && hasSecrets(f.Key, f.Response) || f.Message != nil && f.Message.Has(layout.EntitySecret)
	var finder secretFinder
	var outer span // of the last node outside compressed records, which encloses the following ones inside
	explained := 0 // the end of the last complete field
	for i := range nodes {
		n := &nodes[i]
		if !n.Unpacked {
			outer = span{n.Offset, n.Offset + n.Size}
		}
		switch secret := finder.isSecret(n, isLeaf(nodes, i)); {
		case secret && n.Unpacked:
			secrets = append(secrets, outer)
		case secret, suspect && n.Kind == layout.Rest && !isPadding(n.Content):
			from := n.Offset + n.LengthSize
			secrets = append(secrets, span{from, from + len(n.Content)})
		}
		if suspect && !n.Cut && isLeaf(nodes, i) {
			explained = outer.to
		}
	}
	if suspect && failed && explained < len(f.Data) {
		secrets = append(secrets, span{explained, len(f.Data)})
	}
	return slices.Compact(secrets)
}

// isLeaf reports whether the node with an index has no others inside.
func isLeaf(nodes []layout.Node, i int) bool {
	return i+1 == len(nodes) || nodes[i+1].Depth <= nodes[i].Depth
}

// isPadding reports whether b has only zeros, as the trailing bytes of librdkafka do.
func isPadding(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// secretFinder follows the nodes of a frame.
type secretFinder struct {
	public   bool // the current resource has no secret configs
	metadata bool // the current topic is the metadata log
	records  int  // the depth of the enclosing records field, or 0
}

// isSecret reports whether the content of the next node is secret.
func (s *secretFinder) isSecret(n *layout.Node, leaf bool) bool {
	if s.inMetadataLog(n) && leaf && isUnread(n) { // it can be a broker's config or a SCRAM credential
		return len(n.Content) > 0
	}
	switch n.Kind {
	case layout.Part:
		s.public = false
	case layout.Int8:
		if n.Name == "ResourceType" {
			s.public = slices.Contains(publicConfigs, n.Value)
		}
	case layout.String, layout.Bytes:
		return !s.public && len(n.Content) > 0 && n.Entity() == layout.EntitySecret
	}
	return false
}

// inMetadataLog reports whether the next node is a records field of the metadata log, or is inside one.
func (s *secretFinder) inMetadataLog(n *layout.Node) bool {
	if s.records > 0 && n.Depth > s.records {
		return s.metadata
	}
	s.records = 0
	switch {
	case n.Kind == layout.Records:
		s.records = n.Depth
		return s.metadata
	case n.Entity() == layout.EntityTopic:
		s.metadata = string(n.Content) == metadataLog
	case n.Entity() == layout.EntityTopicID:
		id, _ := fastcodec.ConsumeUUID(n.Content)
		s.metadata = id == metadataLogID
	}
	return false
}

// The name and the fixed id of the metadata log.
const metadataLog = "__cluster_metadata"

var metadataLogID = fastcodec.UUID{Lo: 1}

// isUnread reports whether a leaf has records, or a record's value, that couldn't be read as fields.
func isUnread(n *layout.Node) bool {
	return n.Kind == layout.Records || n.Kind == layout.Rest || n.Kind == layout.Bytes && n.Name == "Value"
}

// publicConfigs has the types of resources for which Kafka defines no config that is a password.
var publicConfigs = []int64{
	fastcodec.ConfigResourceTopic,
	fastcodec.ConfigResourceBrokerLogger,
	fastcodec.ConfigResourceClientMetrics,
	fastcodec.ConfigResourceGroup,
}

// starUnpacked hides the secrets in compressed records, whose nodes have their own copies of them.
func starUnpacked(nodes []layout.Node) {
	var finder secretFinder
	var value []byte // of the current record, which has the secret as well
	for i := range nodes {
		n := &nodes[i]
		switch secret := finder.isSecret(n, isLeaf(nodes, i)); {
		case !n.Unpacked:
		case secret:
			star(n.Content)
			star(value)
		case n.Kind == layout.Bytes && !isLeaf(nodes, i):
			value = n.Content
		}
	}
}

func star(b []byte) {
	for i := range b {
		b[i] = '*'
	}
}

// hasSecrets reports whether the latest version of a request or response has a secret field.
func hasSecrets(key fastcodec.APIKey, response bool) bool {
	_, latest, known := key.Versions()
	if !known {
		return false
	}
	m, err := layout.For(key, response, latest)
	return err == nil && m.Has(layout.EntitySecret)
}
