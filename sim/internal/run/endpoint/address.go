package endpoint

import "net"

// Port is where each simulated server listens.
const Port = 6379

// SentinelPort leads to the same server, which is its own sentinel.
const SentinelPort = 26379

// Address returns the address of the nth server, from a range that is reserved for documentation.
func Address(n int) *net.TCPAddr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, byte(n+1)), Port: Port} }
