package tests

// These tests wrote the records in testdata/files/a6df39f3/records, in two shards. They have the key "settings", and the
// first has "sees_wall_clock".

import (
	"testing"

	"driftlock/sim"
	"driftlock/sim/simtest"
)

func TestRecordWallClock(t *testing.T) { simtest.Check(t, skewed, timed(false)) }

func TestRecordUnusedSkew(t *testing.T) {
	simtest.Check(t, skewed, func(p *sim.Process) { beat(p, p.Clock()) })
}
