package judge

import (
	"cmp"
	"context"
	"slices"

	"driftlock/internal/simdata/fault"
	"driftlock/sim/explain"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// Explain finds out by experiment why a scenario fails; nil: the failure allows no experiments.
func (j *Judge) Explain(o *Outcome) *explain.Explanation {
	return j.ExplainWithin(context.Background(), o)
}

// ExplainWithin is Explain until ctx ends.
func (j *Judge) ExplainWithin(ctx context.Context, o *Outcome) *explain.Explanation {
	defer j.expectSpin(o)()
	return j.explain(&diagnosisBudget{Context: ctx}, o, space.Space{})
}

// explain is Explain with experiments that stay inside a space.
func (j *Judge) explain(p *diagnosisBudget, o *Outcome, sp space.Space) *explain.Explanation {
	if !o.Shrinkable() {
		return nil
	}
	why, failing := j.causes(p, o, sp)
	if p.timedOut[rulingOut] {
		why.Causes = o.withoutLateStrikes(why.Causes)
	}
	if !j.blamesLock(o) {
		j.measureForAdvice(p, o)
		aboutSkew := ""
		if o.Failure != Exited {
			why.Prevention = j.setters(p, o, failing)
			aboutSkew = j.skewAdvice(p, o, failing)
		}
		texts := append(j.adviceFor(o, len(why.Causes) > 0), aboutSkew)
		why.Advice = append(why.Advice, slices.DeleteFunc(texts, func(text string) bool { return text == "" })...)
	}
	if len(why.Causes) == 0 {
		why.Causes = o.limitsMet()
	}
	p.noteTimeouts(why)
	return why
}

// adviceFor returns what to change in the code. Some texts may be "".
func (j *Judge) adviceFor(o *Outcome, needsFault bool) []string {
	if o.Failure == Found {
		return []string{cmp.Or(deadlineAdvice(o), o.finding.cure)}
	}
	texts := j.marginAdvice(o)
	if needed := j.neededFactor(o); len(texts) == 0 && needed > 0 {
		return []string{factorAdvice(needed)}
	}
	if isAtEdge := o.keeps != nil || o.drifts(); isAtEdge && len(texts) > 0 {
		return texts
	}
	if other := cmp.Or(deadlineAdvice(o), advice(o, needsFault)); other != "" {
		return []string{other}
	}
	if negative := negativeMargins(j.knownMargins()); len(negative) > 0 && negative[0].Margin.Ending.Kind == "" && !needsFault &&
		2*o.at() < int64(negative[0].Margin.Lease) { // no lease has ended yet, so this is another bug
		return nil
	}
	return texts
}

// causes finds what a failure needs. For one of a lock, it also finds the settings of the lock that prevent it.
// Failing are the experiments that have failed in the same way.
func (j *Judge) causes(p *diagnosisBudget, o *Outcome, sp space.Space) (why *explain.Explanation, failing []scenario.Scenario) {
	defer func(was bool) { j.explaining = was }(j.explaining)
	defer j.experiment()()
	j.explaining = true
	sc := o.located()
	experiment := explain.Failure{At: o.at(), Verdict: o.Blamed, Rerun: func(sc scenario.Scenario) (int64, bool) {
		if !p.allows(rulingOut) { // so it stays among the causes
			return 0, false
		}
		again := j.Try(sc)
		if !o.Like(again) {
			return 0, false
		}
		failing = append(failing, sc)
		if o.Violation != nil {
			return explain.Recurrence(*o.Violation, again.Blamed)
		}
		return again.at(), true
	}}
	if j.blamesLock(o) {
		holds := func(sc scenario.Scenario) bool {
			if !p.allows(preventing) {
				return false
			}
			other := j.Try(sc)
			return !other.Failed() && len(other.Verdict.Leases) > 0
		}
		why = experiment.Explain(sc, explain.IsBug(sc, o.Blamed, *o.Violation), holds)
		if p.timedOut[preventing] {
			why.Prevention = nil
		}
		return why, failing
	}
	experiment.Inside = func(changed scenario.Scenario) bool { return space.Contains(sp, changed, sc) }
	why = experiment.Work(sc, false)
	if o.Failure != Exited {
		j.blameWallClocks(p, o, why)
	}
	return why, failing
}

// withoutLateStrikes drops the causes that are aimed faults which have struck after the failure, or never.
func (o *Outcome) withoutLateStrikes(causes []string) []string {
	inTime, late := map[string]bool{}, map[string]bool{}
	for i, a := range o.located().Aimed {
		hasStruck := func(s history.Strike) bool { return s.Index == i && int64(s.From) <= o.at() }
		if slices.ContainsFunc(o.History.Strikes, hasStruck) {
			inTime[a.Says()] = true
		} else {
			late[a.Says()] = true
		}
	}
	return slices.DeleteFunc(causes, func(cause string) bool { return late[cause] && !inTime[cause] })
}

// located returns the scenario of a run, in which each aimed fault names the call and the line that it has struck.
func (o *Outcome) located() scenario.Scenario {
	sc := o.Scenario.Clone()
	for _, s := range o.History.Strikes {
		sc.Aimed[s.Index].Site = s.Site
		if sc.Aimed[s.Index].Call == "" && !fault.Aimed(s.Kind).InCode() {
			sc.Aimed[s.Index].Call, sc.Aimed[s.Index].Key = s.Call, s.Key
		}
	}
	return sc
}
