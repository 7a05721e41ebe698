package world

import (
	"testing"
	"time"
)

func TestBreakpointIsNoStall(t *testing.T) {
	var s stall
	for _, step := range []struct {
		gap   time.Duration
		pulse uint64
		want  time.Duration
	}{
		{slowTick, 0, slowTick},
		{slowTick, 0, 2 * slowTick},
		{time.Minute, 0, 0}, // at a breakpoint
		{slowTick, 0, slowTick},
		{slowTick, 1, 0},
	} {
		if s.tick(s.lastTick.Add(step.gap), step.pulse); s.length != step.want {
			t.Errorf("%+v: the stall lasts %v", step, s.length)
		}
	}
}
