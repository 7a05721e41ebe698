package tests

// These tests give p.WallClock() to their code.

import (
	"testing"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

var (
	service = sim.Service().TTL(ttl).Durable()
	skewed  = service.Drift(100 * clock.PPM).Skew(500 * ms)
)

func property(t *testing.T, space sim.Space, w sim.Workload) {
	rapid.Check(t, func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), w) })
}

func TestCorrectMonotonicDeadline(t *testing.T) { simtest.Check(t, service, timed(false)) }

func TestCorrectTicker(t *testing.T) {
	simtest.Check(t, service, func(p *sim.Process) { beat(p, p.WallClock()) })
}

func TestCorrectSharedLeaseInProperty(t *testing.T) { property(t, skewed, stamped(510*ms)) }

func TestCorrectSharedLeaseInCheck(t *testing.T) {
	simtest.Check(t, skewed.Nodes(0, 0), stamped(510*ms), simtest.Control(false))
}

// A later call replaces an earlier one, so these spaces have no skew.
func TestCorrectCalmAfterSkew(t *testing.T) { property(t, skewed.Calm(), stamped(10*ms)) }

func TestCorrectOffsetsAfterSkew(t *testing.T) { property(t, skewed.Offsets(0), timed(false)) }
