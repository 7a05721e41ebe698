package outcome

import (
	"errors"
	"fmt"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// This file says where in the code a run has failed.

// Stacks returns the goroutines that a failure is about, or nil.
func (o *Outcome) Stacks() *callsite.StackError {
	if o.Panic != nil {
		return callsite.WithStacks(nil, o.Panic.Stack)
	}
	stacks, _ := errors.AsType[*callsite.StackError](o.Err)
	return stacks
}

// Line returns where the code has failed or is stuck, or "".
func (o *Outcome) Line() string {
	if stacks := o.Stacks(); stacks != nil {
		return stacks.Line()
	}
	return ""
}

// EndlessLoop returns the lines of the loop in which a run spins, or "".
func (o *Outcome) EndlessLoop() string {
	if stacks := o.Stacks(); o.Kind == Spins && stacks != nil {
		return callsite.InnermostLines(callsite.Parse(stacks.Traces))
	}
	return ""
}

// Hangs returns the processes that a run has failed by, because they did not return at its end or at a shutdown.
func (o *Outcome) Hangs() (hangs []callsite.Hang) {
	if o.Kind == NeverEnds {
		hangs = callsite.Hangs(o.Stacks().Traces)
	}
	if o.Kind != NeverEnds && (o.Violation == nil || !FollowsFromHang(*o.Violation)) {
		return nil
	}
	for _, v := range o.Blamed.Violations {
		if v.Invariant == scenario.StuckShutdown {
			hangs = append(hangs, callsite.Hangs(o.Notes.Killed[v.At])...)
		}
	}
	return hangs
}

// UnknownHang returns the first hang that the test has not accepted, or nil.
func (o *Outcome) UnknownHang() callsite.Hang {
	if hangs := o.Hangs(); o.KnownHangs < len(hangs) {
		return hangs[o.KnownHangs]
	}
	return nil
}

// FollowsFromHang reports whether a process that hangs is enough to cause a violation.
func FollowsFromHang(v invariants.Violation) bool {
	return v.Invariant == scenario.NoRecovery || v.Invariant == scenario.StuckShutdown
}

// PanicFrames returns the workload's part of the stack of a run that has failed by a panic or an assertion.
func (o *Outcome) PanicFrames() []callsite.Frame { return ownFrames(o.Panic) }

// origin returns the type of a panic's value, and the line of code where it happened.
func origin(p *world.Panic) string { return fmt.Sprintf("%T %s", p.Value, panicLine(p)) }

// panicLine returns the line of code where a panic happened.
func panicLine(p *world.Panic) string {
	if frames := ownFrames(p); len(frames) > 0 {
		return fmt.Sprintf("%s:%d", frames[0].File, frames[0].Line)
	}
	return ""
}

// ownFrames returns the part of a panic's stack that belongs to the workload.
func ownFrames(p *world.Panic) []callsite.Frame { return callsite.Workload(callsite.Parse(p.Stack)) }
