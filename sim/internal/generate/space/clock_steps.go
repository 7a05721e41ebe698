package space

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// Step is documented in package sim.
func (sp Space) Step(most time.Duration) Space {
	sp.step = new(clock.Duration(most))
	if len(sp.beyond) > 0 { // such drift would use up the factor, and leave nothing for a step
		sp.bound, sp.beyond, sp.assumesDrift = arith.Oscillator, nil, true
	}
	return sp
}

// Blackout is documented in package sim.
func (sp Space) Blackout(most time.Duration) Space {
	sp.blackout = clock.Duration(most)
	if sp.step == nil { // other steps would use up what covers a blackout
		return sp.Step(0)
	}
	return sp
}

// blackouts lets machines stand still, and their wall clocks catch up at a later time. A server has often had its blackout
// before the run, which is the harmful case.
func (d *draft) blackouts() {
	most := d.sp.blackout
	d.sc.ClockBound.Jump, d.sc.ClockBound.Stop = d.sc.ClockBound.Jump+most, most
	clients, places := d.sc.Machines()
	servers := places[:len(d.sc.Nodes)] // the others are resources, which have no clock
	for i, name := range slices.Concat(clients, servers) {
		label, isClient := "blackout."+name, i < len(clients)
		if isClient && d.sc.Clients[i].User || !d.happens(label, 6) {
			continue
		}
		at := d.instant(label)
		length := pick(d, label+".for", most, d.span(label+".part", 1, most))
		if isClient || d.happens(label+".in_run", 3) {
			d.sc.Faults = append(d.sc.Faults, scenario.Fault{Kind: fault.Blackout, On: name, At: at, For: length})
			at += length + pick(d, label+".lag", 0, d.span(label+".late", 0, d.ttl))
		}
		if at < cmp.Or(d.faultsEnd, d.sc.Until) {
			d.sc.Faults = append(d.sc.Faults, scenario.Fault{Kind: fault.Step, On: name, At: at, By: length})
		}
	}
}

// checkStep refuses a bound on the steps that is not valid, or that another setting contradicts.
func (sp *Space) checkStep() error {
	err := cmp.Or(checkSpan("a step", sp.step, 0), checkSpan("a blackout", &sp.blackout, 0))
	if err != nil || sp.step == nil {
		return err
	}
	var other string
	switch most := *sp.step; {
	case most > 0 && slices.Contains(sp.without, fault.Step):
		other = `Without("step")`
	case most == 0 && sp.asks(fault.Step):
		other = `With("step")`
	case sp.asks(fault.Freeze):
		other = `With("freeze"), which makes a clock lose more than that`
	case sp.skew != nil && most+sp.blackout > *sp.skew:
		other = fmt.Sprintf("Skew(%v), which leaves no room for such a step", *sp.skew)
	default:
		return nil
	}
	setter := fmt.Sprintf("Step(%v)", *sp.step)
	if sp.blackout > *sp.step {
		setter = fmt.Sprintf("Blackout(%v)", sp.blackout)
	}
	return fmt.Errorf("%s contradicts %s: change or remove one of the two", setter, other)
}

// boundedSteps replaces the steps and stops of clocks that were drawn by those that Step allows. A clock takes all its
// steps only once in a run, because advice covers their sum.
func (d *draft) boundedSteps() {
	d.sc.ClockBound.Jump = *d.sp.step
	d.sc.Faults = slices.DeleteFunc(d.sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Step || f.Kind == fault.Freeze })
	if *d.sp.step == 0 {
		return
	}
	for _, n := range d.sc.Nodes {
		d.stepClock(n.Name, *d.sp.step) // a step ahead ends its keys early
	}
	for _, c := range d.sc.Clients {
		if c.User { // it has an exact clock
			continue
		}
		harmful := *d.sp.step // code that reads its wall clock suffers in both directions
		if d.happens("step.back."+c.Name, 4) {
			harmful = -harmful
		}
		d.stepClock(c.Name, harmful)
	}
}

// stepClock draws the steps of one machine: mostly the harmful one, and otherwise two halves of it, its opposite or none.
func (d *draft) stepClock(name string, harmful clock.Duration) {
	label := "step.bounded." + name
	if !d.sp.asks(fault.Step) && !d.happens(label, 7) {
		return
	}
	whole, halves, opposite := []clock.Duration{harmful}, []clock.Duration{harmful / 2, harmful / 2}, []clock.Duration{-harmful}
	for i, by := range pick(d, label+".by", whole, halves, opposite) {
		at := d.instant(fmt.Sprint(label, ".", i))
		if by != 0 {
			d.sc.Faults = append(d.sc.Faults, scenario.Fault{Kind: fault.Step, On: name, At: at, By: by})
		}
	}
}

// stepAtPartitions often steps a client's wall clock back just as its partition begins. A holder that times its lease on
// that clock works too long only if it also fails to renew, and faults that are drawn one by one rarely meet like that.
// Check needs no such draw, because it aims the same step.
func (d *draft) stepAtPartitions() {
	if !d.sp.workload || !d.sp.allows(fault.Step) {
		return
	}
	for i, cut := range d.sc.Network.Cuts {
		label := fmt.Sprint("step.at_partition.", i)
		client, ok := d.partedClient(cut)
		if !ok || cut.At == 0 || !d.happens(label, 6) {
			continue
		}
		isOwnStep := func(f scenario.Fault) bool { return f.Kind == fault.Step && f.On == client }
		if d.sp.step == nil {
			back := -d.span(label+".by", d.ttl, 3*d.ttl)
			d.sc.Faults = append(d.sc.Faults, scenario.Fault{Kind: fault.Step, On: client, At: cut.At, By: back})
		} else if n := slices.IndexFunc(d.sc.Faults, isOwnStep); n >= 0 && d.sp.blackout == 0 {
			d.sc.Faults[n].At = cut.At // Step bounds the sum of a clock's steps, so there is no room for one more
		}
	}
}

// partedClient returns the client that is alone on one side of a cut.
func (d *draft) partedClient(cut network.Cut) (name string, ok bool) {
	for _, c := range d.sc.Clients {
		alone := []string{c.Name}
		if !c.Host && (slices.Equal(cut.From, alone) || slices.Equal(cut.To, alone)) {
			return c.Name, true
		}
	}
	return "", false
}

// mostStepped returns the largest sum of one clock's steps in a scenario. A step at the start is only an offset.
func mostStepped(sc *scenario.Scenario) (most clock.Duration) {
	sums := map[string]clock.Duration{}
	for _, f := range sc.Faults {
		if f.Kind == fault.Step && f.At > 0 {
			sums[f.On] += max(f.By, -f.By)
			most = max(most, sums[f.On])
		}
	}
	return most
}
