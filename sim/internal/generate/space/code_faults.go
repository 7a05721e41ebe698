package space

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// This file draws the faults that hit the code of a service without knowing it: preemptions, ticks, a silence, and a
// statement timeout.

func (d *draft) codeFaults() {
	isSpared := func(c scenario.Client) bool { return c.Store != "" || c.User }
	programs := slices.DeleteFunc(slices.Clone(d.sc.Clients), isSpared)
	if d.hasCodeFault(fault.Preempt, 3) {
		d.preemptions(programs)
	}
	if d.hasCodeFault(fault.Tick, 2) && d.sp.mayTick(d.sc) {
		for _, c := range programs {
			d.sc.Aimed = append(d.sc.Aimed, scenario.Aimed{Kind: fault.Tick, On: c.Name})
		}
	}
	if d.hasCodeFault(fault.Silence, 8) {
		d.sc.Aimed = append(d.sc.Aimed, scenario.Aimed{Kind: fault.Silence, On: d.client(fault.Silence), From: d.instant(fault.Silence)})
	}
	wantsTimeout := d.sp.asks(fault.StatementTimeout) && slices.ContainsFunc(d.sc.Clients, isPostgres)
	if wantsTimeout && d.hasCodeFault(fault.StatementTimeout, 8) {
		d.statementTimeout()
	}
}

func isPostgres(c scenario.Client) bool { return strings.HasPrefix(c.Store, "PostgreSQL") }

// statementTimeout draws one. It often hits a client's first statement, because its code may be done long before any
// other instant.
func (d *draft) statementTimeout() {
	const label = fault.StatementTimeout
	from := pick(d, label+".from", d.instant(label), 0)
	d.sc.Aimed = append(d.sc.Aimed, scenario.Aimed{Kind: fault.StatementTimeout, On: d.client(label), From: from})
}

// hasCodeFault is like has. Unless the space asks for the class, only a seed draws it: rapid saves a failure as the
// sequence of its draws, so a further one would change all that follow.
func (d *draft) hasCodeFault(class string, eighths int64) bool {
	_, isSeeded := d.Drawer.(Seeded)
	switch {
	case !d.sp.allows(class):
		return false
	case slices.Contains(d.sp.always, class):
		return d.shrinker == nil || d.shrinker.Keep(class) > 0
	}
	return isSeeded && d.happens(class, eighths)
}

// preemptions draws a few. Many come as a program starts, when most of its goroutines can run.
func (d *draft) preemptions(programs []scenario.Client) {
	for i := range d.Int("preemptions", 1, 4) {
		label := fmt.Sprint(fault.Preempt, ".", i)
		a := scenario.Aimed{Kind: fault.Preempt, On: programs[d.Int(label+".program", 0, int64(len(programs)-1))].Name}
		a.From = pick(d, label+".from", d.instant(label), 0)
		a.Nth = int(d.Int(label+".nth", 1, pick[int64](d, label+".among", 8, 2, 64)))
		d.sc.Aimed = append(d.sc.Aimed, a)
	}
}

// mayTick reports whether the clocks of a scenario may tick. A test without pauses may compare durations exactly, and one
// with exact clocks may compare those of two machines.
func (sp *Space) mayTick(sc scenario.Scenario) bool {
	pause := scenario.Aimed{Kind: fault.PauseBefore, On: sc.Clients[0].Name, For: sc.Lock.TTL / 10}
	lacksDrift := sp.bound == 0 && len(sp.beyond) == 0
	lacksSkew := sp.skew != nil && *sp.skew == 0
	switch {
	case slices.Contains(sp.always, fault.Tick):
		return true // the test has asked for ticks
	case lacksDrift || lacksSkew:
		return false
	}
	return sp.allowsAimed(pause.Kind) && sp.edits.allowAimed(sc, pause, 0, sp.always)
}
