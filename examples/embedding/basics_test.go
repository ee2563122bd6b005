package embedding

// A handler for OnData, and the snippet for a hot path of docs/kmsg.md.

import (
	"net"

	"github.com/kafkawire/kafkawire/fastcodec"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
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

func setController(dst []byte, resp *metadata.Response, data *metadata.ResponseData, id int32) ([]byte, error) {
	resp.BorrowTo(data)
	data.ControllerID = id
	return data.AppendTo(dst, resp.Version())
}
