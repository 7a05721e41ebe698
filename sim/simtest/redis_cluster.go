package simtest

import (
	"driftlock/sim"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
)

// RedisCluster makes servers act as a Redis Cluster with one shard, for code that uses a Cluster client:
//
//	simtest.Check(t, sim.Service(), work, simtest.RedisCluster())
//
// By default the cluster has all servers of the scenario. The first server owns all slots, and the others redirect to
// it. A command, script or transaction with keys in several slots gets CROSSSLOT. For a second cluster, pass the
// option again with other servers.
//
// A Sentinel client needs no option, because each server is its own sentinel. See docs/reference/simulated-redis.md.
func RedisCluster(servers ...string) sim.Option {
	return world.WithRules(func(r *config.Config) { r.Clusters = append(r.Clusters, servers) })
}
