package embedding

// A handler for OnData.

import (
	"net"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
)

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
