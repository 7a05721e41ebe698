package invariants

import (
	"time"

	"driftlock/clock"
)

const (
	ms  = clock.Duration(time.Millisecond)
	sec = clock.Duration(time.Second)
)
