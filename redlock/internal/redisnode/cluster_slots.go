// Not simulated: the lock in production.

package redisnode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// reloadEvery is the least time between two reloads.
const reloadEvery = 200 * time.Millisecond

// loadTimeout outlasts go-redis's default read timeout. A load that has asked a frozen server then goes on to the next.
// A new one might draw the same server again.
const loadTimeout = 10 * time.Second

// A clusterClient is a *redis.ClusterClient, or a wrapper that embeds one.
type clusterClient interface {
	MasterForKey(ctx context.Context, key string) (*redis.Client, error)
	ForEachMaster(ctx context.Context, fn func(context.Context, *redis.Client) error) error
}

// A slotMap knows which shard of a Redis Cluster has a key.
// It keeps a cluster client's map of slots fresh. By itself, go-redis goes on sending to a dead
// primary for a minute.
type slotMap struct {
	client clusterClient
	loaded atomic.Bool // the client has a map, so MasterForKey does not block

	mu    sync.Mutex      // guards the rest
	first context.Context // ends with the first reload
	next  time.Time       // no reload starts earlier
}

// newSlotMap returns the map of a client. It loads nothing yet.
func newSlotMap(c clusterClient) *slotMap { return &slotMap{client: c} }

// ShardOf returns the address of the primary for key, or "" if that is not known.
func (m *slotMap) ShardOf(key string) (addr string) {
	if primary := m.primary(key); primary != nil {
		return primary.Options().Addr
	}
	return ""
}

// primary returns the client for the shard of key, or nil if that is not known. It does not block.
func (m *slotMap) primary(key string) *redis.Client {
	if !m.loaded.Load() {
		return nil
	}
	primary, _ := m.client.MasterForKey(context.Background(), key) // the request itself will report an error
	return primary
}

// AwaitFirstLoad lets the first calls wait for the map, so that they don't share a batch across shards.
func (m *slotMap) AwaitFirstLoad(ctx context.Context, timeout time.Duration) {
	if m.loaded.Load() {
		return
	}
	m.Reload()
	select {
	case <-m.first.Done():
	case <-ctx.Done():
	case <-time.After(timeout):
	}
}

// Reload loads the map in the background, unless it has just done so.
//
// ForEachMaster loads the map, and unlike ReloadState it returns when that is done. The client asks a random server, which
// may be one that hangs. A second load would not help, because concurrent loads share one request.
func (m *slotMap) Reload() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Now().Before(m.next) {
		return
	}
	m.next = time.Now().Add(reloadEvery)
	running, finish := context.WithCancel(context.Background())
	if m.first == nil {
		m.first = running
	}
	go m.load(finish)
}

func (m *slotMap) load(done func()) {
	defer done()
	ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
	defer cancel()
	if m.client.ForEachMaster(ctx, func(context.Context, *redis.Client) error { return nil }) == nil {
		m.loaded.Store(true)
	}
}
