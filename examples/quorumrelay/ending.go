package main

import "net"

// A Link ends a client's connection with these methods, which a limitedConn would otherwise hide.

// CloseWrite tells the client that the relay stops. Without it, a producer with acks 0 would go on sending.
func (c *limitedConn) CloseWrite() error { return c.Conn.(*net.TCPConn).CloseWrite() }

// SetLinger lets the Link reset the connection, as it does if the broker is down.
func (c *limitedConn) SetLinger(seconds int) error { return c.Conn.(*net.TCPConn).SetLinger(seconds) }
