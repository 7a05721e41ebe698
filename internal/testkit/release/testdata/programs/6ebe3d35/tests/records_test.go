package tests

// This test wrote the records in testdata/files/6ebe3d35/records, in two shards.

import (
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestRecordUnseenKey(t *testing.T) {
	simtest.Check(t, sim.Service().Nodes(1, 1).Calm(), hold("the job", ttl/2))
}
