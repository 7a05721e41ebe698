// Package simredis simulates Redis servers, and connects go-redis clients to them over the
// simulated network. Use it in tests with package simtest, which sets up the servers.
//
// A server has strings, hashes, lists, sets, sorted sets and streams, which expire on its own wall clock and suffer
// the scenario's faults. It has transactions, Lua scripts, pub/sub, blocking commands and client tracking, in RESP2
// and RESP3. If your code uses a command that is not simulated, the test fails and names that command.
// docs/reference/simulated-redis.md lists the main gaps.
package simredis
