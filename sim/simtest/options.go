package simtest

import (
	"driftlock/internal/rules"
	"driftlock/sim"
	"driftlock/sim/world"
)

// LockKeys names the Redis keys with which the code locks by itself, as with SET NX PX. In a pattern,
// * stands for any text:
//
//	simtest.Check(t, space, work, simtest.LockKeys("lock:*"))
//
// A client then holds a lock while its key is on the server, or on a majority of the servers that are asked
// for it. Writes to a p.Resource are judged by that (stale-write), and no client may delete or renew the key
// of another (wrong-owner). The simulator does not guess the keys, because caches use SET NX too.
//
// For a lock of any other kind, mark the work with [world.Process.Critical].
func LockKeys(patterns ...string) sim.Option {
	return world.WithRules(func(r *rules.Rules) { r.LockKeys = append(r.LockKeys, patterns...) })
}

// ForCorrectness is for a lock that guards correctness rather than efficiency: one late write would do harm.
//
// A write to a p.Resource then takes 10 ms after its last look at the context. [Check] and [Run] repeat each
// scenario with a pause that strikes a client in that time, or in a critical section, and outlasts the lock.
// No lock with a TTL withstands that by itself. Code passes if it writes with fencing tokens: see
// [driftlock/redlock.WithFencing] and [world.Resource.WriteFenced].
func ForCorrectness() sim.Option {
	return world.WithRules(func(r *rules.Rules) { r.Correctness = true })
}

// AllowCommands lets the code use Redis commands, options or Lua functions that are not simulated, by the
// names that the failing test prints, such as "CLIENT PAUSE". The code gets an error reply. Without this option
// that fails the test, because code that takes the error for an outage does nothing, and would pass.
func AllowCommands(names ...string) sim.Option {
	return world.WithRules(func(r *rules.Rules) { r.Allowed = append(r.Allowed, names...) })
}
