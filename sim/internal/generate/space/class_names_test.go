package space

import (
	"slices"
	"testing"

	s "driftlock/sim/scenario"
)

func TestEachClassHasAConstant(t *testing.T) {
	got := []string{
		s.Pause, s.Suspend, s.Crash, s.Shutdown, s.Reset, s.ClockStep, s.ClockRate, s.ClockFreeze, s.Evict, s.Flush, s.Failover,
		s.Loading, s.ReadOnly, s.OOM, s.Delay, s.Loss, s.Slow, s.Message, s.Partition, s.Cut, s.Silence, s.ClockOffset,
		s.ClockTick, s.Preempt, s.Death, s.Restart, s.Alias, s.LateCommit, s.StatementTimeout, s.Fence, s.Exit,
	}
	want := namesOf(allClasses)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the constants are %q, and the classes %q", got, want)
	}
}
