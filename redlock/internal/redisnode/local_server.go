// Not simulated: the lock in production.

package redisnode

import (
	"net"
	"strings"
	"testing"

	"driftlock/internal/simhook"

	"github.com/redis/go-redis/v9"
)

// A test that starts its own Redis on 127.0.0.1 would begin with the wait after a restart, because a new server looks like
// one that has lost its keys. So a test binary doesn't wait for the first run of a server on this machine.
//
// A program does wait, because a cron job beside its Redis must not get a key that a crash has lost. So does a test with
// a remote server, which it may share with real holders.

// isLocalToTest reports whether this is a binary of "go test", and the client's options name a real server on this machine.
// A dialer of the user's own may lead anywhere, whatever the address. A Sentinel client has such a dialer too.
func (n *Node) isLocalToTest() bool {
	client, showsOptions := n.client.(interface{ Options() *redis.Options })
	if !testing.Testing() || simhook.InSimulation() || !showsOptions {
		return false
	}
	options := client.Options()
	return !hasOwnDialer(options) && isOnThisMachine(options.Network, options.Addr)
}

// isOnThisMachine judges an address by its text. It looks up no name.
func isOnThisMachine(network, addr string) bool {
	if network == "unix" {
		return true
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "" || strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}
