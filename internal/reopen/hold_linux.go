package reopen

import (
	"io"
	"net"
	"os"
	"syscall"
)

// hold returns a socket that is bound to an address but doesn't listen, or nil if it can't make one.
// network is tcp4 or tcp6, and the host of address is empty or an IP address.
//
// Linux gives such a port to no outgoing connection, and to nobody who asks for any free port.
// The port refuses connections while nothing else listens there, and SO_REUSEADDR lets a listener share it.
func hold(network, address string) io.Closer {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil || at.Port == 0 {
		return nil
	}
	family, local := sockaddr(network, at)
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	socket := os.NewFile(uintptr(fd), address)
	if family == syscall.AF_INET6 {
		syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_V6ONLY, 0) // as for the listener
	}
	if syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) != nil || syscall.Bind(fd, local) != nil {
		socket.Close()
		return nil
	}
	return socket
}

// sockaddr returns the address that package net binds a listener to.
func sockaddr(network string, at *net.TCPAddr) (family int, _ syscall.Sockaddr) {
	if network == "tcp4" {
		local := &syscall.SockaddrInet4{Port: at.Port}
		copy(local.Addr[:], at.IP.To4())
		return syscall.AF_INET, local
	}
	local := &syscall.SockaddrInet6{Port: at.Port}
	if !at.IP.IsUnspecified() { // 0.0.0.0 stands for all addresses of both families too
		copy(local.Addr[:], at.IP)
	}
	if zone, err := net.InterfaceByName(at.Zone); err == nil {
		local.ZoneId = uint32(zone.Index)
	}
	return syscall.AF_INET6, local
}
