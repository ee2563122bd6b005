// Refusals of ApiVersions that can't be read.

package proxy

import (
	"bytes"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/layout"
)

// mendVersionReply returns a refusal that names version 0 in place of a malformed one, such as
// that of librdkafka's mock cluster. For all other responses it returns nil.
func (*Session) mendVersionReply(e *entry, frame []byte) ([]byte, error) {
	body := frame[fastcodec.SizePrefix+responseFixed:]
	if e.key() != fastcodec.APIVersions || e.version() == 0 || !bytes.HasPrefix(body, []byte{0, byte(fastcodec.CodeUnsupportedVersion)}) {
		return nil, nil
	}
	m, err := layout.ForResponse(e.key(), e.version(), body)
	if err == nil {
		if _, err := m.Check(body); err != nil {
			return fastcodec.AppendVersionReply(nil, e.correlation(), 0, 0), nil
		}
	}
	return nil, err
}
