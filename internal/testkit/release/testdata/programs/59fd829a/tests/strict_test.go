package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=1.

import (
	"testing"

	"driftlock/sim/simtest"
)

func TestStrictSkewOnInjectedClock(t *testing.T) {
	simtest.Check(t, tight, hold(ttl-200*ms, injectedTime))
}
