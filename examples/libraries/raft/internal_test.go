package raft

import (
	"testing"

	"driftlock/internal/testkit/example"
)

func TestReportOfLeaseBasedRead(t *testing.T) {
	example.Run(t, TestReadOnlyLeaseBased).Fails("no stale read", `c\d read write \d+, but write \d+ was done`, `Calls: c\d to c\d at \S+ Msg`)
}
