// Package locks has adapters of simlock for well-known Go locks, and makes the table of docs/reference/benchmarks.md:
//
//	DRIFTLOCK_LONG=1 go tool replay test -short -v -timeout 1h
//
// In the top folder, "DRIFTLOCK_LONG=1 bash .ci/record examples/locks" rewrites that table.
package locks
