// Package outcome is the data that the stages of a test pass to each other: what came of one run, and the facts that follow
// from it. It cannot start a run.
package outcome
