// Package redislibs tests unmodified Redis libraries, and common recipes, on the simulated servers:
//
//	go tool replay test -v
//
// Each test shows that correct use passes and does its work, that a planted bug is found, and that runs repeat.
package redislibs
