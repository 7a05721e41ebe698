package tests

import (
	"context"
	"fmt"
	"sync"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
)

const ttl = 10 * time.Second

// pollForLease asks for a lease each second, and gives up after three. It works for as long as it trusts the lease.
func pollForLease(p *sim.Process, trusted time.Duration) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	timeout := time.After(3 * time.Second)
	for {
		select {
		case <-timeout:
			return
		case <-tick.C:
			if work(p, "lease", trusted) {
				return
			}
		}
	}
}

func work(p *sim.Process, key string, trusted time.Duration) (isDone bool) {
	ctx, cancel := context.WithTimeout(p.Context(), trusted)
	defer cancel()
	if !simredis.Client(p, "A").SetNX(ctx, key, p.Name(), ttl).Val() || ctx.Err() != nil {
		return false
	}
	defer p.Critical(key)()
	<-ctx.Done()
	return true
}

// serveSomeTenant takes the first key of a large map, so it depends on Go's hash of maps.
func serveSomeTenant(p *sim.Process) {
	tenants := map[string]bool{}
	for letter := 'a'; letter < 'u'; letter++ {
		tenants[fmt.Sprintf("tenant-%c", letter)] = true
	}
	for tenant := range tenants {
		work(p, tenant, 2*ttl)
		return
	}
}

// A window reads the clock before it locks its mutex.
type window struct {
	mu   sync.Mutex
	last time.Time
}

func (w *window) advance() (isForward bool) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	isForward = !now.Before(w.last)
	w.last = now
	return isForward
}
