// Package coverage adds up the runs that have passed, and decides what they show: whether they are evidence at all
// (inconclusive.go), which warnings they get, and what the summary of a pass says (pass_summary.go). Each kind of problem
// has an analyzer in a file of its own, and analyzers.go lists them.
//
// It cannot start a run. A [Coverage] is plain data, which shards store and join.
package coverage
