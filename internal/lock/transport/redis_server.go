package transport

import (
	"context"
	"sync/atomic"
	"time"

	"driftlock/internal/lock/protocol"
)

// What the transport asks of a Redis node, beyond protocol.Node. Package redisnode implements these interfaces. If the
// transport named its types, every program with a lock would link all of go-redis, also the simulator in the browser.

// A RedisServer is a node with a pool of connections, one of which may be silent while the others work.
type RedisServer interface {
	// DoUntil is Do, but takes no further connection once ctx has ended.
	DoUntil(ctx context.Context, reqs []*protocol.Request, replies []protocol.Reply)

	// Probe asks the server of key on another connection than that of the batch in flight.
	Probe(ctx context.Context, key string, timeout time.Duration) (_ ProbeResult, dialErr error)

	// ClearPool closes the silent connections to the server of key.
	ClearPool(ctx context.Context, key string, timeout time.Duration) (works bool)

	// CanSpare reports whether a lock that uses so many connections may take another, and how many are idle.
	CanSpare(key string, used int) (idle int, can bool)

	// Shards returns nil unless the node is a cluster.
	Shards() ShardMap
}

// A ShardMap knows which primary of a Redis Cluster has a key.
type ShardMap interface {
	// ShardOf returns "" if the shard is not known. It does not block.
	ShardOf(key string) (addr string)

	// AwaitFirstLoad waits until the map has been loaded once, ctx has ended, or timeout has passed.
	AwaitFirstLoad(ctx context.Context, timeout time.Duration)

	// Reload loads the map in the background.
	Reload()
}

// A ProbeResult says where the server has answered a probe.
type ProbeResult int

// The results of a probe.
const (
	AnswersNowhere     ProbeResult = iota
	AnswersOutsidePool             // the pool was not tried: see ClearPool
	AnswersInPool
)

type unwrittenKey struct{}

// UnwrittenFlag returns the flag in a context of DoUntil, or nil. The node keeps the flag set while its batch is known to
// wait for a connection, so that the error of a call that times out can say so.
func UnwrittenFlag(ctx context.Context) *atomic.Bool {
	flag, _ := ctx.Value(unwrittenKey{}).(*atomic.Bool)
	return flag
}
