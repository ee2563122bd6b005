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
//
// # Transactions
//
// Kafka has two protocols for transactions, and the version of each request decides which one
// applies. A mix can fence the producer, or expose aborted records. So call [Conn.DoVersion] with
// the versions of one column:
//
//	request                                   old protocol   new protocol
//	AddPartitionsToTxn, before Produce        up to v3       not sent
//	Produce                                   v3 to v11      from v12
//	AddOffsetsToTxn, before TxnOffsetCommit   any            not sent
//	TxnOffsetCommit                           up to v4       from v5
//	EndTxn                                    up to v4       v5
//
// The old protocol works with any cluster. The new one needs transaction.version with
// MaxVersionLevel 2 in the FinalizedFeatures of ApiVersions.
//
// Begin with FindCoordinator and InitProducerId. Set TransactionalBit in each batch, or aborted
// records stay visible. In OffsetFetch, set RequireStable and retry after UNSTABLE_OFFSET_COMMIT,
// or you can read an old offset and process records twice.
//
// After EndTxn v5, use the producer id and epoch from its response, and restart the sequence
// numbers at 0. If a request gets CONCURRENT_TRANSACTIONS, wait and retry.
package client
