package judge

import (
	"errors"
	"slices"

	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
	"driftlock/sim/verdict"
)

// The negative control runs the code with its lock taken away: each client gets servers of its own. A test that
// notices nothing then could not have seen a broken lock either. Hosts and peers stay in reach, because the clients
// need them for more than a lock.

// The control ends at the first run in which the test notices. Half of its runs are calm.
const (
	controlRuns  = 20
	unmarkedRuns = 4 // for code without a resource or a section, which fails no test
)

// Controls reports whether a pass in a scenario is to be followed by the control.
func (j *Judge) Controls(sc *scenario.Scenario) bool {
	return j.code && (j.rules.Control == rules.On || j.rules.Control == rules.ByDefault && rules.NegativeControl.In(sc))
}

// Control makes the control's runs, if the test is to have them, and adds them to the coverage.
func (s *Search) Control() error {
	if sc := s.calm(0, 2); !s.Controls(&sc) {
		return nil
	}
	defer s.countIn(&s.Coverage.FailedRuns)()
	e := &s.Coverage.Evidence
	if s.Coverage.LacksControl = e.locksElsewhere(); s.Coverage.LacksControl {
		return nil
	}
	for n := uint64(0); e.Noticed == "" && n < controlRuns && (e.marks() || n < unmarkedRuns); n++ {
		sc := s.calm(n, int64(2+n%4))
		if n%2 == 1 {
			sc = s.draw(space.Seeded(n))
		}
		if n%4 == 0 && s.aimed != nil { // the inputs of these seeds may lead to no work
			sc.Inputs = s.aimed.InputsOfWork(int(n / 4))
		}
		if err := s.ControlRun(sc, e); err != nil {
			return err
		}
	}
	return nil
}

// ControlRun runs a scenario with the clients apart, and adds the result to e.
func (j *Judge) ControlRun(sc scenario.Scenario, e *Evidence) error {
	j.mode.Apart = true
	defer func() { j.mode.Apart = false }()
	o := j.Try(sc)
	if o.Failure == Marked || o.Failure == Exited {
		return errors.New("the code called t.Errorf or t.Fatal during the negative control, in which each client has " +
			"servers of its own so that the test should notice. It did, but that has failed t. " +
			"Call p.Fatalf instead, or pass the option simtest.Control(false)")
	}
	if o.Failure == Interrupted {
		return errors.New(o.Report("in the negative control", nil))
	}
	j.excuse(o, rules.InControl)
	e.Controls++
	e.Noticed = max(e.Noticed, notices(o, e.marks()))
	if o.Err != nil && o.Failure != Misused || o.Failure == Unsimulated || o.Failure == Panicked || o.Failure == Quit {
		e.ControlError = max(e.ControlError, o.title("in the control"))
	}
	return nil
}

// notices returns how a test has noticed that its lock keeps no rival out, or "". The lock's own invariants don't count.
// Nor does a lack of recovery if the code marks its work, because a queue in Redis is taken away too.
func notices(o *Outcome, marks bool) string {
	if o.Failure == Fatal {
		return "its own check failed"
	}
	if o.History == nil {
		return ""
	}
	for _, v := range o.Verdict.Violations {
		switch {
		case v.Invariant == scenario.TwoHolders && v.Lease.Inferred():
			return "sections overlapped"
		case v.Invariant == scenario.LostUpdate:
			return "an update was lost"
		}
	}
	switch {
	case !marks && o.has(history.Unmet):
		return "its own check failed"
	case writeTogether(o.History):
		return "two holders of one key wrote to one resource"
	}
	return ""
}

// A lockedWrite is a write to a resource, with a lease that its client had then.
type lockedWrite struct {
	resource history.Text
	verdict.Lease
}

// writeTogether reports whether two clients wrote to one resource under leases of one key that overlap.
func writeTogether(h *history.History) bool {
	var earlier []lockedWrite
	for client := range h.Scenario.Clients {
		own := lockedWrites(h, int16(client))
		for _, w := range own {
			if slices.ContainsFunc(earlier, func(o lockedWrite) bool {
				return o.resource == w.resource && o.Key == w.Key && o.Granted < w.TrustEnds && w.Granted < o.TrustEnds
			}) {
				return true
			}
		}
		earlier = append(earlier, own...)
	}
	return false
}

// lockedWrites returns those of a client. It checks the client's events alone, as its own servers saw them.
func lockedWrites(h *history.History, client int16) (writes []lockedWrite) {
	alone := *h
	alone.Calls = nil
	alone.All = slices.DeleteFunc(slices.Clone(h.All), func(e history.Event) bool {
		return e.Client >= 0 && e.Client != client
	})
	var work []history.Event
	for i := range alone.All {
		if e := &alone.All[i]; e.Kind == history.Used {
			*e = event.WithoutRead(*e)
			work = append(work, *e)
		}
	}
	for _, l := range verdict.Check(&alone).Leases {
		for _, e := range work {
			if l.Granted <= e.At && e.At <= l.TrustEnds {
				writes = append(writes, lockedWrite{event.Resource(&e), l})
			}
		}
	}
	return writes
}
