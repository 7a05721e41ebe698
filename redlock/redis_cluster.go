// Not simulated: the lock in production.

package redlock

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	reloadEvery  = 200 * time.Millisecond // at most
	reloadHedge  = 25 * time.Millisecond  // after this long, a reload asks another server too
	reloadHedges = 12
)

// A clusterClient is a *redis.ClusterClient, or a wrapper that embeds one.
type clusterClient interface {
	MasterForKey(ctx context.Context, key string) (*redis.Client, error)
	ForEachMaster(ctx context.Context, fn func(context.Context, *redis.Client) error) error
}

// A topology keeps a cluster client's map of slots fresh. By itself, go-redis goes on sending to a dead
// primary for a minute.
type topology struct {
	client clusterClient
	loaded atomic.Bool // the client has a map, so MasterForKey does not block

	mu    sync.Mutex      // guards the rest
	first context.Context // ends with the first reload
	next  time.Time       // no reload starts earlier
}

// shards returns nil unless the node is a cluster.
func (n *redisNode) shards() shardMap {
	if n.cluster == nil {
		return nil
	}
	return n.cluster
}

// shardOf returns the address of the primary for key, or "" if that is not known.
func (t *topology) shardOf(key string) (addr string) {
	if primary := t.primary(key); primary != nil {
		return primary.Options().Addr
	}
	return ""
}

// primary returns the client for the shard of key, or nil if that is not known. It does not block.
func (t *topology) primary(key string) *redis.Client {
	if !t.loaded.Load() {
		return nil
	}
	primary, _ := t.client.MasterForKey(context.Background(), key) // the request itself will report an error
	return primary
}

// awaitFirstLoad lets the first calls wait for the map, so that they don't share a batch across shards.
func (t *topology) awaitFirstLoad(ctx context.Context, timeout time.Duration) {
	if t.loaded.Load() {
		return
	}
	t.reload()
	select {
	case <-t.first.Done():
	case <-ctx.Done():
	case <-time.After(timeout):
	}
}

// reload loads the map in the background, unless it has just done so.
//
// The client asks a random server, which may be the one that hangs, and ReloadState would wait for that.
// ForEachMaster loads the map as well, and several calls of it may run at once.
func (t *topology) reload() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().Before(t.next) {
		return
	}
	t.next = time.Now().Add(reloadEvery)
	running, finish := context.WithCancel(context.Background())
	if t.first == nil {
		t.first = running
	}
	go func() {
		defer finish()
		for range reloadHedges {
			go t.load(finish)
			select {
			case <-running.Done():
				return
			case <-time.After(reloadHedge):
			}
		}
	}()
}

func (t *topology) load(done func()) {
	defer done()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if t.client.ForEachMaster(ctx, func(context.Context, *redis.Client) error { return nil }) == nil {
		t.loaded.Store(true)
	}
}
