package tests

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyDeadlineInUTC", F: TestBuggyDeadlineInUTC},
	{Name: "TestBuggySharedLease", F: TestBuggySharedLease},
	{Name: "TestUnfixedDeadline", F: TestUnfixedDeadline},
	{Name: "TestUnfixedSharedLease", F: TestUnfixedSharedLease},
}

func TestBuggyDeadlineInUTC(t *testing.T) { simtest.Check(t, service, timed(true)) }

func TestBuggySharedLease(t *testing.T) {
	simtest.Check(t, skewed.Nodes(0, 0), stamped(100*ms), simtest.Control(false))
}

const (
	savedDeadline = "testdata/driftlock/TestBuggyDeadlineInUTC.json"
	savedLease    = "testdata/driftlock/TestBuggySharedLease.json"
)

func TestUnfixedDeadline(t *testing.T) { simtest.Replay(t, savedDeadline, timed(true)) }

func TestUnfixedSharedLease(t *testing.T) { simtest.Replay(t, savedLease, stamped(100*ms)) }

var (
	service = sim.Service().TTL(ttl).Durable()
	skewed  = service.Drift(100 * clock.PPM).Skew(500 * ms)
)
