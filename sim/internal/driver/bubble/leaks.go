package bubble

import (
	"slices"
	"strings"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/usercode/scheduler"
)

// This file finds goroutines that pile up. A library's workers wait for good too, but they start together, and wait to receive.
// So a leak is several goroutines at one line that have started at different times and are there to stay, and that either
//
//   - have been blocked in a send for half of the recovery period, or
//   - have still become more in its second quarter, when no action runs and no fault.
//
// The judge believes that only if it holds in ever longer recovery periods.
//
// A test that can repeat its workload at will needs neither sign: see config.Config.IsEndless. It is notified of all
// goroutines of one go statement that have started at different times, wherever they wait, and finds out by itself whether
// they are a pool.

// fewestLeaked is at how many instants the goroutines of a leak must have started.
const fewestLeaked = 3

// Leaks implements world.MachineDriver.
func (d *machineDriver) Leaks() (leaks []notes.Leak) {
	recoveryFrom := rules.RecoveryFrom(&d.w.Scenario)
	p := pileFinder{quarter: recoveryFrom + (d.Now()-recoveryFrom)/4, half: recoveryFrom + (d.Now()-recoveryFrom)/2}
	leaksAmong := p.leaksAmong
	if d.w.Rules().IsEndless != nil {
		leaksAmong = suspectsAmong
	}
	all := d.fleet.Lifetimes()
	for i, m := range d.fleet.clients {
		c := d.w.Clients[i]
		if c.Dead || c.Conf.Host {
			continue
		}
		old := slices.DeleteFunc(slices.Clone(all), func(g scheduler.Lifetime) bool { return g.Machine != m || g.Began > p.half })
		for _, pile := range groupsOf(old, func(g scheduler.Lifetime) uintptr { return g.CreatedAt }) {
			leaks = append(leaks, leaksAmong(pile, c.Conf.Name)...)
		}
	}
	return leaks
}

// Piles implements world.MachineDriver. A goroutine that only sleeps ends by itself.
func (d *machineDriver) Piles() (piles []notes.Pile) {
	sc := &d.w.Scenario
	if sc.Service.Probes == 0 {
		return nil
	}
	young := slices.DeleteFunc(d.fleet.Lifetimes(), func(g scheduler.Lifetime) bool {
		i := slices.Index(d.fleet.clients, g.Machine)
		return i < 0 || d.w.Clients[i].Conf.Host || g.Began < int64(rules.RecoveredBy(sc))
	})
	for _, pile := range groupsOf(young, func(g scheduler.Lifetime) uintptr { return g.CreatedAt }) {
		if len(pile) < sc.Service.Probes {
			continue
		}
		first, last := pile[0], pile[len(pile)-1]
		trace := scheduler.Traces(pile[:1])[first.ID]
		isOfStandardLibrary := callsite.InnermostLine(callsite.Parse(trace)) == ""
		if !isOfStandardLibrary && !strings.Contains(trace, "\ntime.Sleep(") {
			piles = append(piles, notes.Pile{Count: len(pile), Sends: first.Sends, First: first.Began, Last: last.Began, Trace: trace})
		}
	}
	return piles
}

// A pileFinder has two instants of the recovery period.
type pileFinder struct{ quarter, half int64 }

// leaksAmong looks at goroutines of one go statement. It takes their stacks only if there may be a leak, because that is slow.
func (p pileFinder) leaksAmong(goroutines []scheduler.Lifetime, client string) (leaks []notes.Leak) {
	if p.leaked(goroutines) == nil {
		return nil
	}
	traces := scheduler.Traces(goroutines)
	lineOf := func(g scheduler.Lifetime) string { return callsite.InnermostLine(callsite.Parse(traces[g.ID])) }
	for _, atLine := range groupsOf(goroutines, lineOf) {
		isOfStandardLibrary := lineOf(atLine[0]) == ""
		if leaked := p.leaked(atLine); leaked != nil && !isOfStandardLibrary {
			leaks = append(leaks, leakOf(client, len(leaked), leaked[0], traces))
		}
	}
	return leaks
}

// leaked returns those of some goroutines that make a leak, or nil.
func (p pileFinder) leaked(goroutines []scheduler.Lifetime) []scheduler.Lifetime {
	isGrowing := slices.ContainsFunc(goroutines, func(g scheduler.Lifetime) bool { return g.Began > p.quarter })
	if !isGrowing {
		goroutines = slices.DeleteFunc(slices.Clone(goroutines), func(g scheduler.Lifetime) bool { return !g.Sends || g.LastRan > p.half })
	}
	if !beganApart(goroutines) {
		return nil
	}
	return goroutines
}

// suspectsAmong returns the goroutines of one go statement as at most one leak. Its trace is from the line at which most
// of them wait.
func suspectsAmong(goroutines []scheduler.Lifetime, client string) []notes.Leak {
	if !beganApart(goroutines) {
		return nil
	}
	traces := scheduler.Traces(goroutines)
	lineOf := func(g scheduler.Lifetime) string { return callsite.InnermostLine(callsite.Parse(traces[g.ID])) }
	isOfStandardLibrary := func(g scheduler.Lifetime) bool { return lineOf(g) == "" }
	goroutines = slices.DeleteFunc(goroutines, isOfStandardLibrary)
	if !beganApart(goroutines) {
		return nil
	}
	most := slices.MaxFunc(groupsOf(goroutines, lineOf), func(a, b []scheduler.Lifetime) int { return len(a) - len(b) })
	return []notes.Leak{leakOf(client, len(goroutines), most[0], traces)}
}

func leakOf(client string, count int, example scheduler.Lifetime, traces map[uint64]string) notes.Leak {
	return notes.Leak{
		Client: client, GoStatement: example.CreatedAt,
		Count: count, Sends: example.Sends, Trace: traces[example.ID],
	}
}

// beganApart reports whether some goroutines have started at enough different instants for a leak.
func beganApart(goroutines []scheduler.Lifetime) bool {
	return len(groupsOf(goroutines, func(g scheduler.Lifetime) int64 { return g.Began })) >= fewestLeaked
}

// groupsOf returns the goroutines that have the same key, in the order of their first.
func groupsOf[Key comparable](goroutines []scheduler.Lifetime, keyOf func(scheduler.Lifetime) Key) (groups [][]scheduler.Lifetime) {
	numbers := map[Key]int{}
	for _, g := range goroutines {
		key := keyOf(g)
		if _, isKnown := numbers[key]; !isKnown {
			numbers[key], groups = len(groups), append(groups, nil)
		}
		groups[numbers[key]] = append(groups[numbers[key]], g)
	}
	return groups
}
