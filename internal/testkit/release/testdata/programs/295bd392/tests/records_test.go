package tests

// These tests wrote the records in testdata/files/295bd392/records, in two shards each.

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func TestRecordPassed(t *testing.T) {
	simtest.Check(t, sim.Service(), twoSites("export"), simtest.MinMargin(100*time.Millisecond))
}

func TestRecordPassedWithUsers(t *testing.T) { TestCorrectOnMachinesUsers(t) }

func TestRecordPassedWithHost(t *testing.T) { fetchSettings(t, 2*time.Second) }

func TestRecordFailed(t *testing.T) { vote(t, 3) }

func TestRecordSmallMargin(t *testing.T) {
	simtest.Check(t, sim.Service(), twoSites("export"), simtest.MinMargin(5*time.Second))
}

func TestRecordNeverReached(t *testing.T) {
	simtest.Check(t, sim.Service(), twoSites("export"), simtest.Sometimes("the export is sent"))
}

func TestRecordOnlyErrors(t *testing.T) {
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		simredis.Client(p, "A").Eval(p.Context(), "return undefined()", nil)
	})
}
