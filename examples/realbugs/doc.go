// Package realbugs finds bugs from the trackers of other people's libraries. Each test states only what its library
// promises. go.mod has the versions with the bugs, and fixed.mod the current ones.
//
//	DRIFTLOCK_LONG=1 go tool replay test                      # checks all that docs/reference/benchmarks.md says
//	FAIL=1 go tool replay test -run TestWorkDoesEachJob       # shows one report
package realbugs
