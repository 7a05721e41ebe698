// Package sqlhost runs an unmodified SQL server as the program of a simulated host. Packages postgres and mysql are its dialects.
//
// Each test has a private server, in which a backend, a process or a thread, serves each connection. A preloaded library stops
// a backend whenever it would wait, and gives it the host's clocks. So one backend runs at a time, and the server itself handles
// locks, timeouts and deadlocks. The host passes bytes between simulated connections and backends, with system calls that take
// no simulated time.
package sqlhost

import (
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
)

// A Store is a server that has started. It serves one run at a time.
type Store interface {
	config.Store

	// Name is that of the package through which tests use it, as in "simpg".
	Name() string

	// Serve is the program of the host.
	Serve(*world.Process)

	// Query returns the rows that are committed. It leaves nothing behind in the server, such as an advisory lock.
	Query(host world.StoreState, sql string) ([][]string, error)

	// Stop returns when no process and no file is left.
	Stop()
}
