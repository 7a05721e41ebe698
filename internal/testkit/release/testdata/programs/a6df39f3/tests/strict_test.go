package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=1.

import (
	"testing"

	"driftlock/sim/simtest"
)

func TestStrictMonotonicDeadline(t *testing.T) { simtest.Check(t, service, timed(false)) }

func TestStrictSharedLease(t *testing.T) { property(t, skewed, stamped(510*ms)) }

func TestStrictCalmWithPartitions(t *testing.T) {
	simtest.Check(t, service.Calm().With("partition"), timed(false))
}
