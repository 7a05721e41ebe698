package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/machine"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file finds an action or marked work that faults have stopped for good, and reports it as stops-working. Say that the
// handler of "checkout" takes a slot of a semaphore, and doesn't give the slot back if Redis returns an error:
//
//	 0s to 10s  checkout is answered
//	10s to 20s  Redis is down, and each checkout leaks a slot
//	20s to 80s  the recovery period: there are no faults, but checkout still hangs
//
// The run is compared with its baseline, which is the same scenario without faults. Otherwise shrinking could end in a scenario
// in which the action would not work anyway.

// hasProbes reports whether a scenario calls each action of the service again after the faults, to see whether it still works.
func hasProbes(sc *scenario.Scenario) bool { return sc.Service != nil && sc.Service.Probes > 0 }

// MustRecover reports whether correct code works again in the recovery period of a run. It need not if a fault is still there, if
// lost data may have taken the test's fixtures along, or if it may have to wait for a wall clock.
func MustRecover(o *outcome.Outcome) bool {
	if o.Notes.Programs == nil || o.IsAccepted() {
		return false
	}
	sc := &o.History.Scenario
	return !hasLastingFault(sc) && !target.Forgets(*sc) && machine.Skew(sc) < LongestRecovery/4
}

// hasLastingFault reports whether a fault reaches into the recovery period.
func hasLastingFault(sc *scenario.Scenario) bool {
	recovery := target.FaultsEnd(sc)
	cutLasts := func(c network.Cut) bool { return c.For == 0 || c.At+c.For > recovery }
	faultLasts := func(f scenario.Fault) bool {
		if f.Kind == fault.Rate { // code must work with clocks that drift
			return false
		}
		// If a replica stays down, its peers must go on. That isn't so for a server or a host.
		isOnReplica := slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == f.On && !c.Host })
		if f.Kind == fault.Crash && f.For == 0 && !isOnReplica {
			return true
		}
		return f.At+f.For > recovery
	}
	return hasSilence(sc) || slices.ContainsFunc(sc.Network.Cuts, cutLasts) || slices.ContainsFunc(sc.Faults, faultLasts)
}

// stopsWorking returns the finding, if the action or work that a run's scenario requires has stopped.
func (t trial) stopsWorking(o *outcome.Outcome) []outcome.Finding {
	name := o.Scenario.Service.Demands
	if !MustRecover(o) || !o.Health().HasStopped(name) {
		return nil
	}
	s := stoppage{name: name, run: o, baseline: t.run(baselineOf(o))}
	if !s.isCausedByFaults() {
		return nil
	}
	return []outcome.Finding{s.finding()}
}

// A stoppage is an action or a piece of marked work that doesn't resume in the recovery period of a run.
type stoppage struct {
	name          string
	run, baseline *outcome.Outcome
}

// isCausedByFaults reports whether it works in the baseline, and has no other reason to stop.
func (s stoppage) isCausedByFaults() bool {
	if s.baseline.Notes.Programs == nil { // the baseline has not got to its end
		return false
	}
	usual := s.baseline.Health()

	// A workload that returns is a program that exits, which production would start again. These sets have a bit for each client.
	returnedOnlyHere := s.run.Notes.Programs.Returned &^ s.baseline.Notes.Programs.Returned
	if returnedOnlyHere&^probers(s.run) != 0 {
		return false
	}

	// After a failover, the work of a standby may have another name than that of the primary.
	isNew := func(other string) bool { return !usual.IsSeen(other) }
	if !hasProbes(&s.run.Scenario) && slices.ContainsFunc(s.run.Health().Names(), isNew) {
		return false
	}
	return usual.Works(s.name)
}

func (s stoppage) finding() outcome.Finding {
	f := outcome.Finding{Name: rules.StopsWorking, About: s.name, At: int64(s.run.Scenario.Until)}
	if !hasProbes(&s.run.Scenario) {
		const text = "the work %q recurs if there are no faults, but it has not resumed %s after the last fault"
		f.Text = fmt.Sprintf(text, s.name, timeWithoutFaults(s.run))
		f.Advice = "look for what an error leaves behind: a lock that never expires, or a loop that has ended"
		return f
	}

	const text = "the action %q is answered if there are no faults, but it still fails %s after the last fault"
	f.Text = fmt.Sprintf(text, s.name, timeWithoutFaults(s.run))
	f.Advice = "look for what an error leaves behind: a locked mutex, a slot or a connection that is not given back, " +
		"or a flag that stays set"
	answers := s.run.Answers()
	isFailedProbe := func(a outcome.Answer) bool { return a.Round > 0 && a.Name == s.name && !a.IsGood }
	if i := slices.IndexFunc(answers, isFailedProbe); i >= 0 && answers[i].Request != nil {
		r := answers[i].Request
		f.Text += fmt.Sprintf(" (%s to %s: %s)", r.Text, event.Callee(s.run.History, r).Name, cmp.Or(r.Reply, "no reply"))
		f.FirstSeen = int64(answers[i].Ended)
	}
	return f
}

// probers has a bit for each client that has probed an action.
func probers(o *outcome.Outcome) (bits uint64) {
	clients, _ := o.Scenario.Machines()
	for _, step := range o.Notes.Inputs.Finished() {
		if step.Round > 0 {
			bits |= 1 << slices.Index(clients, step.Process.Client())
		}
	}
	return bits
}

// baselineOf returns the scenario of a run without its faults. But a client that has ended in the run does so before it starts,
// and stays down if it did: it may have been the only producer, or its successor may have another role.
func baselineOf(o *outcome.Outcome) scenario.Scenario {
	sc, programs := withoutFaults(o.Scenario), o.Notes.Programs
	sc.Service.FailsOn, sc.Service.Demands = "", ""
	for _, f := range o.Scenario.Faults {
		if f.Kind == fault.Rate { // it may end a drift
			sc.Faults = append(sc.Faults, f)
		}
	}
	for id := range sc.Clients {
		c := &sc.Clients[id]
		if programs.WasDown>>id&1 == 0 || c.Host {
			continue
		}
		c.Start = max(c.Start, clock.Duration(time.Millisecond))
		crash := scenario.Fault{Kind: fault.Crash, On: c.Name}
		if programs.Down>>id&1 == 0 {
			crash.For = c.Start + 1
		}
		sc.Faults = append(sc.Faults, crash)
	}
	return sc
}

// withoutFaults returns a scenario with only the clocks and the latency of another.
func withoutFaults(sc scenario.Scenario) scenario.Scenario {
	sc = sc.Clone()
	sc.Faults, sc.Aimed = nil, nil
	sc.Network = network.Config{Request: network.Path{Delay: sc.Network.Request.Delay}, Reply: network.Path{Delay: sc.Network.Reply.Delay}}
	return sc
}
