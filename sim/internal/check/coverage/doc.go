// Package coverage adds up the runs that have passed, and decides what they show: whether they are evidence at all
// (inconclusive.go), which warnings the pass gets (warnings.go), and what its summary says (pass_summary.go).
//
// It cannot start a run. A [Coverage] is plain data, which shards store and join.
package coverage
