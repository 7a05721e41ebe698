package cluster

import (
	"slices"

	"driftlock/sim/node"
)

// Redis deletes an expired key when a request uses it, or earlier if its background scan finds it. So a clock that
// steps back may or may not bring the key back, and the simulator takes the outcome that does harm:
//
//   - A key stays deleted if a step ahead has shortened its TTL. With a TTL of 10 s, steps of +20 s and -20 s cost a
//     holder its key.
//   - Any other key returns. A login code that expired on time is accepted again.

// A fieldKeeper is a node.Observer that keeps the TTLs of hash fields, which a store does not have.
type fieldKeeper interface {
	// ScanOfFields is scanOfKeys for hash fields.
	ScanOfFields(before int64) func(wall int64)
}

// A scan deletes some keys or hash fields if they have expired at a reading of the wall clock.
type scan func(wall int64)

// beforeStepAhead notes the TTLs that are running on a server whose clock steps ahead now.
func (c *Cluster) beforeStepAhead(server int) {
	s := c.Servers[server]
	before := s.Wall.At(max(c.Now-1, 0))
	for _, store := range append([]*node.Store{s.Store}, s.own...) {
		s.scans = append(s.scans, c.scanOfKeys(store, before))
		if fields, ok := store.Observer.(fieldKeeper); ok {
			s.scans = append(s.scans, fields.ScanOfFields(before))
		}
	}
}

// beforeStepBack deletes what has expired early on a server whose clock steps back now.
func (c *Cluster) beforeStepBack(server int) {
	s := c.Servers[server]
	scanned := s.lastRan(c.Now)
	for _, deleteExpired := range s.scans {
		deleteExpired(s.Wall.At(max(scanned, 0)))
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

// scanOfKeys returns a scan of the keys that are live at the reading before a step. It spares a key that has got
// another TTL since.
func (c *Cluster) scanOfKeys(store *node.Store, before int64) scan {
	type key struct {
		name    string
		expires int64
	}
	var keys []key
	for _, name := range store.Names() {
		if _, expires, isLive := store.Holder(before, name); isLive {
			keys = append(keys, key{name, expires})
		}
	}
	return func(wall int64) {
		for _, k := range keys {
			_, expires, _ := store.Holder(before, k.name)
			_, _, isLive := store.Holder(wall, k.name)
			if expires == k.expires && !isLive {
				store.Evict(c.Now, k.name)
			}
		}
	}
}
