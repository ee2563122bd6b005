// Package client sends requests over one connection to one Kafka broker or controller. It is
// no producer or consumer: it doesn't route, retry, reconnect or join groups.
//
//	c, err := client.Dial(ctx, "localhost:9092", client.Options{})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	req := describecluster.NewRequestData()
//	var resp describecluster.Response
//	if err := c.Do(ctx, &req, &resp); err != nil {
//		return err
//	}
//	fmt.Printf("%v %s\n", resp.ErrorCode(), resp.ClusterID())
//
// # How long a response is valid
//
// A response is read in place. It is valid until the same response value is reset, or passed to
// [Conn.Do] or [Conn.DoVersion] again, and so is everything that its accessors returned.
// Other requests and [Conn.Close] don't affect it. A response value that you keep holds its
// frame in memory: call its Reset when you are done with it.
//
// To keep a response longer, use its CopyTo, or pass another variable to the next call. A Conn
// recognizes a response value by its address, so copying or zeroing the variable keeps nothing.
//
// # Timeouts
//
// If a call times out or is cancelled while its request is in flight, the connection is
// closed, so that the late response reaches nobody. The broker may have carried out the
// request. Later calls return an error that wraps [net.ErrClosed].
package client
