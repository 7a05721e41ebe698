package judge

import "driftlock/internal/simdata/rules"

// This file accounts for the runs of a search that fail. Judge.Try counts each. Whatever then looks at the failure must
// report, accept or excuse it, because a search passes only if the counts add up.

// FailedRuns counts the failed runs of a search by what became of them. The experiments that shrink or explain a failure
// are left out.
type FailedRuns struct {
	All      int            `json:"all,omitzero"`
	Reported int            `json:"reported,omitzero"`
	Accepted int            `json:"accepted,omitzero"`
	Excused  map[string]int `json:"excused,omitzero"` // by the name of a rules.Excuse
}

// Unexcused returns how many runs have failed and are neither accepted nor excused.
func (f *FailedRuns) Unexcused() int {
	n := f.All - f.Accepted
	for _, excused := range f.Excused {
		n -= excused
	}
	return n
}

func (f *FailedRuns) join(other *FailedRuns) {
	f.All += other.All
	f.Reported += other.Reported
	f.Accepted += other.Accepted
	addCounts(&f.Excused, other.Excused)
}

// countIn makes the judge count failed runs in f, until the result is called.
func (j *Judge) countIn(f *FailedRuns) (end func()) {
	before := j.failedRuns
	j.failedRuns = f
	return func() { j.failedRuns = before }
}

// experiment keeps the next runs out of the search's counts, until the result is called.
func (j *Judge) experiment() (end func()) { return j.countIn(new(FailedRuns)) }

// settle returns for how many failed runs an outcome stands. The caller must count them.
func (o *Outcome) settle() (runs int) {
	runs, o.unsettled = o.unsettled, 0
	return runs
}

// excuse settles a run by a rule. It does nothing if the run has passed.
func (j *Judge) excuse(o *Outcome, by rules.Excuse) {
	if runs := o.settle(); runs > 0 {
		addCounts(&j.failedRuns.Excused, map[string]int{rules.Excuses[by].Name: runs})
	}
}

// supersede returns the outcome that stands for a run and its rerun. That is the rerun, whose pass excuses the run. But a
// rerun that was interrupted has shown nothing, so a failure stays.
func (j *Judge) supersede(o, rerun *Outcome, by rules.Excuse) *Outcome {
	switch {
	case !rerun.Failed():
		j.excuse(o, by)
	case rerun.Failure == Interrupted && o.Failed():
		o.unsettled += rerun.settle()
		return o
	default:
		rerun.unsettled += o.settle()
	}
	return rerun
}

// isNewFailure settles a run of the search whose reruns are done, and reports whether it needs a report of its own.
func (s *Search) isNewFailure(o *Outcome) bool {
	if !o.Failed() || o.HasMismatchedTTL() {
		s.excuse(o, rules.MismatchedTTL)
		return false
	}
	s.failedRuns.Reported += o.settle()
	if o.Failure == Found && s.doubted != nil {
		s.doubted[o.finding.signature()] = 1
	}
	return !s.Reported[o.Signature()]
}

// AddFailedRuns adds the failed runs of a Judge that has served one case of simtest.Run, which has no Search. The case has ended
// with o: it has passed, or its scenario was drawn for another TTL.
func (c *Coverage) AddFailedRuns(j *Judge, o *Outcome) {
	if o.HasMismatchedTTL() {
		j.excuse(o, rules.MismatchedTTL)
	}
	c.FailedRuns.join(j.failedRuns)
}
