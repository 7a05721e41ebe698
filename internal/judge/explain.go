package judge

import (
	"driftlock/sim/explain"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"slices"
)

// Explain finds out by experiment why a scenario fails; nil: the failure allows no experiments.
func (j *Judge) Explain(o *Outcome) *explain.Explanation {
	if !o.Shrinkable() {
		return nil
	}
	experiment := explain.Failure{At: o.at(), Rerun: func(sc scenario.Scenario) (int64, bool) {
		g := j.Try(sc)
		switch {
		case !o.Like(g):
			return 0, false
		case o.Violation != nil:
			return explain.Recurrence(*o.Violation, g.Blamed)
		}
		return g.at(), true
	}}
	if o.Violation != nil && (!j.code || o.ofTheLock()) {
		holds := func(sc scenario.Scenario) bool {
			other := j.Try(sc)
			return !other.Failed() && len(other.Verdict.Leases) > 0
		}
		return experiment.Explain(o.Scenario, explain.IsBug(o.Scenario, o.Blamed, *o.Violation), holds)
	}
	usesLock := o.has(history.Wanted)
	why := experiment.Work(o.Scenario, usesLock && (o.Violation != nil || o.lostLock()))
	if o.Violation != nil {
		j.advise(why, o, usesLock)
	}
	return why
}

// advise says what to do about a violation by the code that works under a lock. The advice that why has already is
// for work that outlasts a lock of p.Lock.
func (j *Judge) advise(why *explain.Explanation, o *Outcome, usesLock bool) {
	v := o.Violation
	fenced := slices.ContainsFunc(o.History.All, func(e history.Event) bool {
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
	case j.rules.Correctness && needsFault:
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
