package overrun

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/scenario"
)

// mostStarts is how many starts of one rival are tried. The first shows how long the rival takes to begin its work, and the
// others correct for that.
const mostStarts = 6

// A Stage is where an overrun meets its rival.
type Stage struct {
	Space   space.Space       // of the test
	Clients []scenario.Client // of a fault-free scenario with as many clients as that space allows

	// Try runs a scenario. It returns nil if no further run is wanted.
	Try func(scenario.Scenario) *outcome.Outcome
}

// A rival is a client whose program can be started at another time.
type rival struct {
	name    string
	startAt func(sc *scenario.Scenario, at clock.Duration)
}

// Challenge reruns the scenario of an overrun with a rival that is to work at the same time. Clients may run different code, so
// it tries one after another until one has done the holder's work.
func (s Stage) Challenge(v Overrun) {
	v.scenario = s.Space.Settings().Lengthen(v.scenario, v.tenure.to) // no client may start in the recovery period
	for _, r := range s.rivals(v) {
		if s.challengeBy(r, v) {
			return
		}
	}
}

// challengeBy starts a rival when the key ends. The rival may first wait, as for its own ticker. So each further run starts it
// earlier by as much as its work has come too late, and aims closer to the end of the holder's work.
func (s Stage) challengeBy(r rival, v Overrun) (isDone bool) {
	editor := target.NewEditor(s.Space)
	start, overlap := v.tenure.to, v.Length()
	if section := v.work.to - v.work.from; section > 0 {
		overlap = min(overlap, section)
	}
	for attempt := range mostStarts {
		sc, ok := editor.Admit(v.scenario, func(sc *scenario.Scenario) {
			r.startAt(sc, start)
			s.Space.SpeedUp(sc, r.name) // the latency that has made the holder late would delay its rival as much
		})
		if !ok {
			return attempt > 0
		}
		run := s.Try(sc)
		if run == nil {
			return true
		}
		begins, hasWorked := v.firstWorkOf(r, run)
		if !hasWorked {
			return attempt > 0
		}
		overlap /= 2
		start += v.work.to - overlap - begins
	}
	return true
}

// firstWorkOf returns when a rival first does work like the holder's after the end of the key.
func (v Overrun) firstWorkOf(r rival, run *outcome.Outcome) (_ clock.Duration, ok bool) {
	for _, m := range run.Marks() {
		isRival := run.Scenario.Clients[m.Client].Name == r.name
		if at := clock.Duration(m.At); isRival && at >= v.tenure.to && target.NamePattern(m.Name) == v.Work {
			return at, true
		}
	}
	return 0, false
}

// rivals returns the rivals that the space allows, by how little they change the run before the overrun. An earlier holder
// keeps its start if it can be restarted, because the time of the holder's grant may depend on it.
func (s Stage) rivals(v Overrun) []rival {
	editor := target.NewEditor(s.Space)
	var idle, added, restarted, moved []rival
	for _, i := range target.Rivals(&v.scenario, v.tenure.client) {
		c := v.scenario.Clients[i]
		if !slices.Contains(v.earlier, i) {
			idle = append(idle, movedRival(c.Name, i))
		} else if editor.MayRestart(c) {
			restarted = append(restarted, restartedRival(c.Name, v.tenure.from))
		} else {
			moved = append(moved, movedRival(c.Name, i))
		}
	}
	if n := len(v.scenario.Clients) - len(v.scenario.Hosts()); n < len(s.Clients) && !s.Clients[n].Host {
		added = append(added, addedRival(s.Clients[n], n))
	}
	return slices.Concat(idle, added, restarted, moved)
}

// movedRival loses its aimed faults and all faults but those of its clock, because they could keep it from working.
func movedRival(name string, index int) rival {
	return rival{name, func(sc *scenario.Scenario, at clock.Duration) {
		sc.Clients[index].Start = at
		sc.Aimed = slices.DeleteFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.On == name })
		sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool {
			return f.On == name && f.Kind != fault.Rate && f.Kind != fault.Step
		})
	}}
}

func addedRival(c scenario.Client, index int) rival {
	return rival{c.Name, func(sc *scenario.Scenario, at clock.Duration) {
		c.Start = at
		sc.Clients = slices.Insert(sc.Clients, index, c)
	}}
}

func restartedRival(name string, crashes clock.Duration) rival {
	return rival{name, func(sc *scenario.Scenario, at clock.Duration) {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Crash, On: name, At: crashes, For: at - crashes})
	}}
}
