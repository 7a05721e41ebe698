// Package outcome is the data that the stages of a test pass to each other: what came of one run, and the facts that follow
// from it. Its folders read a history: timeline orders the requests, and target names a call so that a fault cannot miss it.
package outcome
