package cluster

import (
	"slices"

	"driftlock/internal/run/fault"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// Redis deletes an expired key when a request uses it, or earlier if its background scan finds it. So a clock that
// steps back may or may not bring the key back, and the simulator takes the outcome that does harm:
//
//   - After a step ahead, the key stays deleted. With a TTL of 10 s, steps of +20 s and -20 s cost a holder its key.
//   - After a step back alone, the key returns. A login code that expired on time is accepted again.

// A fieldKeeper is a node.Observer that keeps the TTLs of hash fields, which a store does not have.
type fieldKeeper interface {
	ExpireFields(wall int64)
}

// beforeStepBack deletes what had expired on a server whose clock steps back now, if that clock has stepped ahead before.
func (c *Cluster) beforeStepBack(server int) {
	s, name := c.Servers[server], c.Scenario.Nodes[server].Name
	scanned := s.lastRan(c.Now)
	isEarlierStepAhead := func(f scenario.Fault) bool {
		isStepAhead := f.Kind == fault.Step && f.By > 0
		return isStepAhead && f.On == name && int64(f.At) <= scanned
	}
	if !slices.ContainsFunc(c.Scenario.Faults, isEarlierStepAhead) {
		return
	}
	for _, store := range append([]*node.Store{s.Store}, s.own...) {
		deleteExpired(store, c.Now, s.Wall.At(scanned))
	}
}

// lastRan returns the last true time before now at which the server was neither paused nor down, or -1.
func (s *Server) lastRan(now int64) int64 {
	last := now - 1
	for _, away := range slices.Backward(s.Away) {
		if away.From <= last && last < away.To {
			last = away.From - 1
		}
	}
	return last
}

// deleteExpired deletes the keys and hash fields that have expired at a reading of the wall clock.
func deleteExpired(store *node.Store, now, wall int64) {
	for _, name := range store.Names() {
		if _, _, isLive := store.Holder(wall, name); !isLive {
			store.Evict(now, name)
		}
	}
	if fields, ok := store.Observer.(fieldKeeper); ok {
		fields.ExpireFields(wall)
	}
}
