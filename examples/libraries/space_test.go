package libraries

import (
	"time"

	"driftlock/sim"
)

// faulty has one server, and no suspends: the monotonic clock stops in one, so package time cannot withstand them.
func faulty(ttl time.Duration) sim.Space {
	return sim.Faulty().Nodes(1, 1).Clients(2, 3).TTL(ttl).Factor("0.01").Without("suspend")
}
