// Not simulated: the lock in production.

package redisnode

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"driftlock/internal/lock/protocol"

	"github.com/redis/go-redis/v9"
)

// Name returns the address of the server, or the addresses, without credentials.
func (n *Node) Name() string {
	var names []string
	for _, addr := range n.addresses() {
		names = append(names, withoutCredentials(addr))
	}
	if names == nil {
		return fmt.Sprintf("%T", n.client)
	}
	return strings.Join(names, ",")
}

func (n *Node) addresses() []string {
	switch c := n.client.(type) {
	case interface{ Options() *redis.Options }:
		return []string{c.Options().Addr}
	case interface{ Options() *redis.ClusterOptions }:
		return c.Options().Addrs
	}
	return nil
}

// Database returns the number that the client selects, as far as that is known.
func (n *Node) Database() int {
	if c, ok := n.client.(*redis.Client); ok && c != nil {
		return c.Options().DB
	}
	return 0
}

// LimiterOf returns the option Limiter of a go-redis client, in which a simulator passes its process, or nil.
func LimiterOf(node protocol.Node) redis.Limiter {
	if n, ok := node.(*Node); ok {
		if c, ok := n.client.(*redis.Client); ok && c != nil {
			return c.Options().Limiter
		}
	}
	return nil
}

// withoutCredentials removes the user and the query, if a URL was given in place of host:port.
func withoutCredentials(addr string) string {
	if !strings.Contains(addr, ":") { // the path of a socket may have an @
		return addr
	}
	addr, query, _ := strings.Cut(addr, "?")
	if strings.Contains(query, "@") { // the password may be on either side
		return "(a URL)"
	}
	return addr[strings.LastIndexByte(addr, '@')+1:]
}

// redact replaces an error of package net that repeats such an address, or a part of it. The result wraps
// no error that has the password.
func redact(err error) error {
	var (
		malformed *net.AddrError
		unknown   *net.DNSError
	)
	aboutAddress := errors.As(err, &malformed) || errors.As(err, &unknown)
	if aboutAddress && strings.ContainsAny(err.Error(), "@?") {
		return &net.OpError{Op: "dial", Err: errCredentials}
	}
	return err
}

var errCredentials = errors.New("the address looks like a URL: Addr must be host:port; for a URL use redis.ParseURL")
