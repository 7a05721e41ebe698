// Package buggylock is a quorum lock whose bugs can be switched on one by one. Each is a bug that
// a real lock has or had. Without any, the lock follows the rules of docs/dev/lock-rules.md,
// as package redlock does. So whatever breaks in a run with one bug is the effect of that bug.
//
// The lock works only in the simulator, because it sends requests that no real server knows
// (see package node).
package buggylock
