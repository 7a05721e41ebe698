// Not simulated: the lock in production.

package redisnode

import (
	"context"

	"driftlock/internal/lock/protocol"
	"driftlock/internal/lock/transport"

	"github.com/redis/go-redis/v9"
)

var _ transport.RedisServer = (*Node)(nil)

// A Node executes the lock's requests on one Redis server, or on one whole cluster. A lock over three servers has three
// nodes. The transport passes each node a batch, such as "release a, acquire b", and gets a reply for each request, such as
// "done, another client has it". batch.go has the steps in between, and redlock.RedisNode says which clients work.
type Node struct {
	client  redis.UniversalClient
	cluster *slotMap // which primary has which key; nil: the node is one server
	shard   string   // the address of a cluster's primary, if the node only serves to ask that primary about its start

	life          *lifeCache // what the server has said about its start; shared by all nodes over the client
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
	b := batch{node: n, reqs: reqs}
	b.execute(ctx, replies)
}
