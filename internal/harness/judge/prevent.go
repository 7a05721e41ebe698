package judge

import (
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/arith"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/skew"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// This file finds the assumption that a failure rests on: a setter of the space under which it vanishes. It tries only
// what may be true in production. A test without pauses or crashes would pass too, and show nothing.

// assumptions each return a setter with what it states, or "". Vanishes runs a changed scenario.
var assumptions = []func(o *Outcome, vanishes func(scenario.Scenario) bool) string{
	durable, largestSkew, awake, longerGrace, longerRecovery,
}

// setters returns those under which a failure vanishes, each with the assumption that it states.
func (j *Judge) setters(o *Outcome) (found []string) {
	vanishes := func(sc scenario.Scenario) bool { return sc.Check() == nil && !j.Try(sc).Failed() }
	for _, try := range assumptions {
		if setter := try(o, vanishes); setter != "" {
			found = append(found, setter)
		}
	}
	return found
}

func durable(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	sc, forgets := o.Scenario.Clone(), false
	isHost := func(name string) bool { return slices.Contains(sc.Hosts(), name) }
	var kept []scenario.Fault
	for _, f := range sc.Faults {
		n := slices.IndexFunc(sc.Nodes, func(n scenario.Node) bool { return n.Name == f.On })
		loses := n >= 0 && f.Loses(&sc.Nodes[n]) || isHost(f.On) && fault.Of(f.Kind).Has(fault.EndsProgram)
		if forgets = forgets || loses; n >= 0 && f.Kind == fault.Crash {
			f.By, loses = 0, false
		}
		if !loses {
			kept = append(kept, f)
		}
	}
	for i := range sc.Nodes {
		sc.Nodes[i].Persistence = node.Always
	}
	sc.Faults = kept
	sc.Aimed = slices.DeleteFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.Kind == scenario.CrashAfter && isHost(a.On) })
	forgets = forgets || len(sc.Aimed) < len(o.Scenario.Aimed)
	return clauseIf(forgets && vanishes(sc), "Durable() on the space, if your servers never lose data")
}

// largestSkew scales all offsets, steps and stops of wall clocks, and bisects for the largest with which the run passes.
func largestSkew(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	whole := skew.Of(new(withoutDrift(o.Scenario)))
	scaled := func(to clock.Duration) scenario.Scenario {
		scale := func(d *clock.Duration) {
			if to == 0 {
				*d = 0
				return
			}
			*d = clock.Duration(clock.Ratio(int64(to), int64(whole)).Elapsed(int64(*d)))
		}
		sc := o.Scenario.Clone()
		for i := range sc.Clients {
			scale(&sc.Clients[i].Clock.Offset)
		}
		for i := range sc.Nodes {
			scale(&sc.Nodes[i].Clock.Offset)
		}
		for i := range sc.Faults {
			if f := &sc.Faults[i]; f.Kind == fault.Step {
				scale(&f.By)
			} else if f.Kind == fault.Freeze {
				scale(&f.For)
			}
		}
		sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool {
			return f.Kind == fault.Step && f.By == 0 || f.Kind == fault.Freeze && f.For == 0
		})
		return sc
	}
	if whole == 0 || !vanishes(scaled(0)) {
		return ""
	}
	low, high := clock.Duration(0), whole
	for high-low > max(low/50, clock.Duration(time.Millisecond)) {
		if middle := (low + high) / 2; vanishes(scaled(middle)) {
			low = middle
		} else {
			high = middle
		}
	}
	if round := roundDown(high); round > low && vanishes(scaled(round)) {
		low = round
	}
	return fmt.Sprintf("Skew(%s) on the space, if your clocks stay that close; other scenarios may fail with less", literal(roundDown(low)))
}

// withoutDrift returns a scenario whose clocks run at the right rate.
func withoutDrift(sc scenario.Scenario) scenario.Scenario {
	sc = sc.Clone()
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Rate })
	for i := range sc.Clients {
		sc.Clients[i].Clock.Rate = clock.Rate{}
	}
	for i := range sc.Nodes {
		sc.Nodes[i].Clock.Rate = clock.Rate{}
	}
	return sc
}

// drifts reports whether a clock runs fast or slow in the run.
func (o *Outcome) drifts() bool { return scenario.ClockBound{}.Including(&o.Scenario).DriftPPM > 0 }

func awake(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	sc, suspends := o.Scenario.Clone(), false
	for i := range sc.Faults {
		if f := &sc.Faults[i]; f.Kind == fault.Suspend {
			f.Kind, suspends = fault.Pause, true // which is the same, but for the monotonic clock
		}
	}
	return clauseIf(suspends && vanishes(sc), `Without("suspend") on the space, if your machines never sleep`)
}

func longerGrace(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	if o.Violation == nil || o.Violation.Invariant != scenario.StuckShutdown {
		return ""
	}
	for grace := 2 * o.Scenario.Service.Shutdown; grace <= 16*o.Scenario.Service.Shutdown; grace *= 2 {
		sc := o.Scenario.Clone()
		if sc.Service.Shutdown, sc.Until = grace, sc.Until+grace; vanishes(sc) {
			return fmt.Sprintf("ShutdownGrace(%s) on the space, if a shutdown may take that long", literal(grace))
		}
	}
	return ""
}

// longerRecovery is for a calm time that the test has set, or that a scenario file has.
func longerRecovery(o *Outcome, vanishes func(scenario.Scenario) bool) string {
	if !o.failsCheck() {
		return ""
	}
	for calm := o.Scenario.Service.Recovery; calm < longestRecovery; {
		if calm = min(2*calm, longestRecovery); vanishes(withRecovery(o.Scenario, calm)) {
			return fmt.Sprintf("Recovery(%s) on the space, if the code may take that long to recover", literal(calm))
		}
	}
	return ""
}

// unitOf returns the unit in which a person would write a duration.
func unitOf(d clock.Duration) (unit clock.Duration, name string) {
	for _, u := range []struct {
		time.Duration
		name string
	}{{time.Hour, "Hour"}, {time.Minute, "Minute"}, {time.Second, "Second"}} {
		if size := clock.Duration(u.Duration); d >= size && (d%size == 0 || d >= 10*size) {
			return size, u.name
		}
	}
	return clock.Duration(time.Millisecond), "Millisecond"
}

// roundDown rounds to two digits of that unit, and roundUp likewise.
func roundDown(d clock.Duration) clock.Duration {
	unit, _ := unitOf(d)
	return clock.Duration(arith.Truncate(int64(d/unit), 2)) * unit
}

func roundUp(d clock.Duration) clock.Duration {
	unit, _ := unitOf(d)
	return clock.Duration(arith.RoundUp(int64((d+unit-1)/unit), 2)) * unit
}

// literal returns a duration as Go code.
func literal(d clock.Duration) string {
	switch unit, name := unitOf(d); {
	case d < unit:
		return "0"
	case d == unit:
		return "time." + name
	default:
		return fmt.Sprintf("%d*time.%s", d/unit, name)
	}
}
