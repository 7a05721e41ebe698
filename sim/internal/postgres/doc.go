// Package postgres runs an unmodified PostgreSQL server as the program of a simulated host.
//
// Each test has a private cluster. The library in the folder preload stops each backend whenever it would wait, and gives
// it the host's clocks. So one backend runs at a time, and PostgreSQL itself handles locks, timeouts and deadlocks. The
// host passes messages between simulated connections and backends, with system calls that take no simulated time.
package postgres
