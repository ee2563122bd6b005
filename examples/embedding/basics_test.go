package embedding

// The snippets for hot paths of docs/messages.md and docs/kmsg.md.

import (
	"net"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
)

func countHeartbeats(conn net.Conn, count map[string]int) error {
	var req heartbeat.Request     // reused, so that Parse doesn't allocate
	var groups fastcodec.Interner // allocates only for new names
	frames := fastcodec.NewReader(conn, fastcodec.Limits{})
	for {
		frame, err := frames.Next()
		if err != nil {
			return err // io.EOF after the last frame
		}
		h, body, err := fastcodec.ParseRequest(frame.Payload())
		if err == nil && h.Key() == fastcodec.Heartbeat {
			if err = req.Parse(body, h.Version()); err == nil {
				count[groups.String(req.GroupID())]++
			}
		}
		frame.Release()
		if err != nil {
			return err
		}
	}
}

func learn(topics *fastcodec.TopicNames, resp *metadata.Response) {
	for t := range resp.Topics().All() {
		topics.Learn(t.Topic(), t.TopicID())
	}
}

func answer(conn net.Conn, h fastcodec.RequestHeader, resp *heartbeat.ResponseData) error {
	resp.Reset()
	resp.ErrorCode = fastcodec.CodeRebalanceInProgress

	var e fastcodec.Encoder
	defer e.Release()
	if err := e.Response(h.Reply(), resp); err != nil {
		return err
	}
	_, err := conn.Write(e.Bytes())
	return err
}

func setController(dst []byte, resp *metadata.Response, data *metadata.ResponseData, id int32) ([]byte, error) {
	resp.BorrowTo(data)
	data.ControllerID = id
	return data.AppendTo(dst, resp.Version())
}
