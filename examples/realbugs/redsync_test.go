package realbugs

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/go-redis/redis/v8"
	"github.com/go-redsync/redsync/v4"
	pools "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v8"
)

// A holder whose Extend has succeeded still has the lock.
func TestRedsyncExtends(t *testing.T) {
	onRequest(t)
	simtest.Check(t, sim.Service().Nodes(3, 3), func(p *sim.Process) {
		var all []pools.Pool
		for _, node := range p.Nodes() {
			client := redis.NewClient(&redis.Options{Addr: node + ":6379"})
			defer client.Close()
			all = append(all, goredis.NewPool(client))
		}
		mutex := redsync.New(all...).NewMutex("lock", redsync.WithTries(100))
		if mutex.LockContext(p.Context()) != nil {
			return
		}
		defer mutex.Unlock()
		for range 3 {
			p.Resource("orders").Write(p.Context())
			time.Sleep(2 * time.Second)
			if ok, _ := mutex.ExtendContext(p.Context()); !ok {
				return
			}
		}
	}, simtest.LockKeys("lock"))
}
