// Not simulated: the lock in production.

package redisnode

import (
	"context"
	"fmt"
	"slices"

	"driftlock/internal/lock/protocol"
	"driftlock/internal/lock/transport"

	"github.com/redis/go-redis/v9"
)

var _ transport.RedisServer = (*Node)(nil)

// A Node is a protocol.Node over a go-redis client. redlock.RedisNode documents it.
type Node struct {
	client  redis.UniversalClient
	cluster *slotMap // nil: one server
	shard   string   // its address, if the node is one primary of a cluster; see lifeQuery

	life          *lifeCache
	subscriptions subscriptions
}

// New returns a node over client.
func New(client redis.UniversalClient) *Node {
	n := &Node{client: client, life: lifeCacheOf(client)}
	if c, ok := client.(clusterClient); ok {
		n.cluster = newSlotMap(c)
	}
	return n
}

// Shards returns nil unless the node is a cluster.
func (n *Node) Shards() transport.ShardMap {
	if n.cluster == nil {
		return nil
	}
	return n.cluster
}

// Do implements protocol.Node.
func (n *Node) Do(reqs []*protocol.Request, replies []protocol.Reply) {
	n.DoUntil(context.Background(), reqs, replies)
}

// DoUntil is Do, but takes no further connection once ctx has ended.
func (n *Node) DoUntil(ctx context.Context, reqs []*protocol.Request, replies []protocol.Reply) {
	cmds := make([]*command, len(reqs))
	for i, r := range reqs {
		cmds[i] = newCommand(n.withDatabase(r), true)
	}
	n.sendWithInfo(ctx, cmds)
	n.sendWithInfo(ctx, n.repeatWithText(reqs, cmds))
	for i, c := range cmds {
		replies[i] = c.reply()
		replies[i].Life = c.life
		demandDate(reqs[i], &replies[i])
		if c.wrongType() && reqs[i].Op != protocol.OpAcquire { // of a fenced acquire, it may be the other key
			replies[i] = protocol.Reply{Status: protocol.WrongType}
			continue
		}
		if c.failedWith("NOPERM") || c.wrongType() {
			replies[i].Err = fmt.Errorf("%w (the request uses %s)", replies[i].Err, keysOf(reqs[i]))
		}
		if reqs[i].Op == protocol.OpRelease && c.isForbidden() {
			replies[i].Err = fmt.Errorf("%w: %w", ErrScriptRefused, replies[i].Err)
		}
		if isTimeout(c.Err()) && protocol.MayArriveLate(replies[i].Err) && c.unwritten != nil && c.unwritten.Load() {
			replies[i].Err = fmt.Errorf("%w: %w", transport.ErrNoConnection, redact(c.Err()))
		}
		if c.Err() != nil && n.cluster != nil {
			n.cluster.Reload() // a replica may have taken over
		}
	}
	if _, oneServer := n.client.(interface{ Options() *redis.Options }); !oneServer { // a wrapper may hide a cluster
		doubtEarlierErrors(cmds, replies)
	}
}

// repeatWithText replaces the commands that must be sent again with the text of their scripts, and returns the new ones.
//
// The later commands of a key have overtaken a script that did not run. If the server has refused one of them, the order
// may be why, as for an acquire behind a release. A refusal has changed nothing, so that command is sent again too.
func (n *Node) repeatWithText(reqs []*protocol.Request, cmds []*command) (again []*command) {
	if !slices.ContainsFunc(cmds, (*command).needsText) {
		return nil
	}
	overtaken := map[string]bool{}
	for i, c := range cmds {
		key, status := reqs[i].Key, c.reply().Status
		wasRefused := status == protocol.Others || status == protocol.Gone
		if c.needsText() || overtaken[key] && wasRefused {
			overtaken[key] = true
			cmds[i] = newCommand(n.withDatabase(reqs[i]), false)
			again = append(again, cmds[i])
		}
	}
	return again
}

// keysOf names the keys that a request touches. Redis does not say which one it refused.
func keysOf(r *protocol.Request) string {
	if r.Op == protocol.OpAcquire && r.Fence > 0 {
		return fmt.Sprintf("the keys %.200q and %.200q", r.Key, FenceKey(r.Key))
	}
	return fmt.Sprintf("the key %.200q", r.Key)
}
