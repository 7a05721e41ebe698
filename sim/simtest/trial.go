package simtest

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/rules"
	"driftlock/internal/unsimulated"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/verdict"
	"driftlock/sim/world"
)

// trials runs one scenario after another with the same code. Check, Run and Replay all do so through it.
type trials struct {
	t      *testing.T
	opts   []sim.Option
	rules  rules.Rules
	code   bool // the clients run code, not steps
	runner *sim.Runner

	// These are about the last run.
	verdict     sim.Verdict
	panicked    *world.Panic
	lateFailure atomic.Int64 // the true time of the first p.Fatalf after its end; 0: none
	lateWrite   atomic.Bool  // the code tried to write after its end
}

func newTrials(t *testing.T, w sim.Workload, opts []sim.Option) *trials {
	warnOfOldVariables()
	x := &trials{t: t, code: w != nil, rules: world.RulesOf(opts...)}
	if w != nil || len(opts) > 0 { // code that doesn't know the simulator
		t.Context().Done() // or the first bubble would make the channel, and the next could not use it
		x.opts = append(x.opts, InBubble(t))
	}
	x.opts = append(x.opts, opts...)
	if w != nil {
		x.opts = append(x.opts, sim.Do(w))
	}
	onPanic := world.OnPanic(func(p world.Panic) { x.panicked = &p })
	afterTheEnd := world.WithRules(func(r *rules.Rules) {
		r.OnLateFailure = func(at time.Duration) { x.lateFailure.CompareAndSwap(0, int64(at)) }
		r.OnLateWrite = func() { x.lateWrite.Store(true) }
	})
	x.runner = sim.NewRunner(append(slices.Clip(x.opts), onPanic, afterTheEnd)...)
	return x
}

func (x *trials) close() { x.runner.Close() }

// try runs a scenario, and returns nil if nothing fails.
func (x *trials) try(sc sim.Scenario) *failure {
	x.panicked = nil
	x.lateFailure.Store(0)
	x.lateWrite.Store(false)
	failedBefore := x.t.Failed()
	f := &failure{}
	returned := onGoroutine(func() { _, f.err = x.runner.Run(sc) })
	if f.history = x.runner.History(); f.history != nil {
		x.verdict = *x.runner.Check()
		f.verdict = x.blamed(&sc)
		f.unsimulated = slices.DeleteFunc(unsimulated.In(f.history), func(name string) bool {
			return unsimulated.Allowed(name, x.rules.Allowed)
		})
	}
	switch {
	case len(f.unsimulated) > 0: // whatever else went wrong may follow from that
		f.err = nil
	case x.panicked != nil:
		f.panicked = x.panicked
	case f.err != nil:
	case !returned && x.t.Skipped():
		x.t.SkipNow()
	case !returned:
		f.exited = true
	case !failedBefore && x.t.Failed():
		f.marked = true
	case f.verdict.OK():
		return nil
	default:
		f.broken = new(f.verdict.Worst())
	}
	f.detach()
	return f
}

// blamed returns the last verdict without what no code can prevent: stale writes after servers have lost their
// fencing tokens. A scenario with resources of its own is about just that, so it keeps them.
func (x *trials) blamed(sc *sim.Scenario) sim.Verdict {
	v := x.verdict
	if x.code && len(sc.Resources) == 0 && verdict.Explained(scenario.StaleWrite, v.Unmet) {
		v.Violations = slices.DeleteFunc(slices.Clone(v.Violations), func(v sim.Violation) bool {
			return v.Invariant == scenario.StaleWrite
		})
	}
	return v
}

// onGoroutine runs f on another goroutine, and reports whether it returned. It may call runtime.Goexit or
// panic.
func onGoroutine(f func()) (returned bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { _ = recover() }()
		f()
		returned = true
	}()
	<-done
	return returned
}
