package simtest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/search"
	"driftlock/sim/verdict"
)

// A shrinker returns a smaller scenario that fails in the same way, and why it does if that is known.
type shrinker func(sim.Scenario, *failure) (sim.Scenario, *explain.Explanation)

// diagnose shrinks the scenario of a failure, saves it, and returns the report. Again says how to repeat the
// failure without the file.
func (x *trials) diagnose(sc sim.Scenario, f *failure, where, again string, shrink shrinker) string {
	if len(f.unsimulated) > 0 {
		return f.report(where, nil)
	}
	var why *explain.Explanation
	if f.shrinkable() {
		if step := x.difference(sc, f); step > 0 {
			return f.report(where, nil) + notRepeatable(step)
		}
		sc, why = shrink(sc, f)
		shrunk := x.try(sc)
		if !f.like(shrunk) {
			return f.report(where, nil) + notRepeatable(0)
		}
		f = shrunk
		sc.About = f.summary(why)
	}
	return f.report(where, why) + x.save(sc, f, why, again)
}

// save saves a scenario unless rapid's flags forbid it, and returns the last lines of its report.
func (x *trials) save(sc sim.Scenario, f *failure, why *explain.Explanation, again string) string {
	test, file := x.t.Name(), fileOf(x.t.Name())
	sc = stamped(sc)
	sc.Name = strings.ToValidUTF8(test, "?")
	if flagOf[bool]("nofailfile") {
		return "Rerun:   " + again + "\n" + f.picture(test, again, why)
	}
	if err := keep(file, sc); err != nil {
		return fmt.Sprintf("Rerun:   %s\nThe scenario could not be saved: %v. This is it:\n%s",
			again, err, sc.AppendJSON(nil))
	}
	return f.footer(test, file, why)
}

// difference returns the first step at which another run of the scenario differs; 0: none.
func (x *trials) difference(sc sim.Scenario, f *failure) (step int) {
	x.try(sc)
	other := x.runner.History()
	if f.history == nil || other == nil {
		return 1
	}
	return history.FirstDifference(f.history, other)
}

// shrinkAndExplain shrinks until ctx ends, and keeps as many machines as the space demands.
func (x *trials) shrinkAndExplain(
	ctx context.Context, sp sim.Space, sc sim.Scenario, f *failure,
) (sim.Scenario, *explain.Explanation) {
	if small, err := x.smaller(ctx, sp, sc, f); err == nil {
		if g := x.try(small); f.like(g) {
			sc, f = small, g
		}
	}
	return sc, x.explain(sc, f)
}

// smaller returns a smaller scenario that fails in the same way as f, and is no harder on a lock than sc.
func (x *trials) smaller(
	ctx context.Context, sp sim.Space, sc sim.Scenario, f *failure,
) (small sim.Scenario, err error) {
	if f.broken != nil {
		small = sc
		onGoroutine(func() { small, err = search.Shrink(ctx, sp, sc, f.broken.Invariant, x.opts...) })
		return small, err
	}
	unmet := verdict.Assumptions(&sc)
	isNew := func(a verdict.Assumption) bool { return !slices.Contains(unmet, a) }
	return search.ShrinkWhile(ctx, sp, sc, func(c sim.Scenario) (events int, fails bool) {
		if slices.ContainsFunc(verdict.Assumptions(&c), isNew) {
			return 0, false
		}
		if g := x.try(c); f.like(g) {
			return g.history.Len(), true
		}
		return 0, false
	}), nil
}

// explain finds out by experiment why a scenario fails; nil: the failure allows no experiments.
func (x *trials) explain(sc sim.Scenario, f *failure) *explain.Explanation {
	if !f.shrinkable() {
		return nil
	}
	experiment := explain.Failure{At: f.at(), Rerun: func(sc sim.Scenario) (int64, bool) {
		g := x.try(sc)
		switch {
		case !f.like(g):
			return 0, false
		case f.broken != nil:
			return explain.Recurrence(*f.broken, g.verdict)
		}
		return g.at(), true
	}}
	if f.broken != nil && (!x.code || f.ofTheLock()) {
		holds := func(sc sim.Scenario) bool { return x.try(sc) == nil && len(x.verdict.Leases) > 0 }
		return experiment.Explain(sc, explain.IsBug(sc, f.verdict, *f.broken), holds)
	}
	usesLock := hasEvent(f.history, history.Wanted)
	why := experiment.Work(sc, usesLock && (f.broken != nil || f.lostLock()))
	if f.broken != nil {
		x.advise(why, f, usesLock)
	}
	return why
}

// advise says what to do about a violation by the code that works under a lock. The advice that why has already is
// for work that outlasts a lock of p.Lock.
func (x *trials) advise(why *explain.Explanation, f *failure, usesLock bool) {
	v := f.broken
	fenced := slices.ContainsFunc(f.history.All, func(e history.Event) bool {
		return e.Kind == history.Used && e.At == v.At && e.Value != 0
	})
	staleWrite, needsFault := v.Invariant == scenario.StaleWrite, len(why.Causes) > 0
	switch {
	case v.Invariant == scenario.WrongOwner:
		why.Advice = []string{"store a random value in the key, and compare it in the script that deletes or renews it"}
	case staleWrite && fenced:
		why.Advice = []string{"give each holder a higher fencing token than the last, as redlock.WithFencing does"}
	case staleWrite && v.Lease == nil:
		why.Advice = []string{"take the lock before you write, and don't write if Acquire returned an error"}
	case staleWrite && v.Lease.Released:
		why.Advice = []string{"write before you release the lock, or acquire it again"}
	case x.rules.Correctness && needsFault:
		why.Advice = []string{"fence the writes, because a pause can follow any check: " +
			"get a fencing token with the lock (redlock.WithFencing), and send it with each write (WriteFenced), " +
			"so that the resource refuses older ones"}
		if !staleWrite {
			why.Advice = append(why.Advice, "test those writes instead of p.Critical: fenced work may overlap")
		}
	case !usesLock:
		why.Advice = []string{"work only while the lock is valid: count its TTL from before the request, " +
			"allow for clock drift, and renew it or stop in time"}
		if staleWrite && needsFault {
			why.Causes = append(why.Causes, "the code went on after its key had expired")
		}
	case staleWrite && needsFault:
		why.Causes = append(why.Causes, "the code went on after its lock had ended")
	}
}
