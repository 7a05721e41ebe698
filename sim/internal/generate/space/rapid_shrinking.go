package space

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A shrinkingDrawer leaves a few choices to a shrinker such as rapid's, each with the mildest value as its simplest. A
// test may run its own code in these scenarios, in place of the steps. So they have no minimum validity and no required
// progress, the default drift factor, and clients whose clock never jumps.
type shrinkingDrawer interface {
	// Count returns how many machines of a kind there are.
	Count(what string, low, high int64) int64

	// Keep returns how much to keep of a deviation that was drawn: 0, 1 or 2 halves. Several deviations may have one label.
	Keep(what string) (halves int64)
}

// soften takes away what a shrinker does not keep, but nothing that the space has set. It comes before withstand,
// because with other clocks, other faults may be too much.
func (d *draft) soften(k shrinkingDrawer) {
	n := &d.sc.Network
	d.softenPath(k, "requests", &n.Request)
	d.softenPath(k, "replies", &n.Reply)
	for i := range d.sc.Clients {
		d.softenClock(k, d.sc.Clients[i].Name, &d.sc.Clients[i].Clock)
	}
	for i := range d.sc.Nodes {
		d.softenClock(k, d.sc.Nodes[i].Name, &d.sc.Nodes[i].Clock)
	}
	if isForced := len(d.sp.always) > 0 || d.sp.pauses != nil; isForced {
		return
	}
	d.sc.Faults = slices.DeleteFunc(d.sc.Faults, func(f scenario.Fault) bool { return k.Keep(f.Kind+" of "+f.On) == 0 })
	d.sc.Aimed = slices.DeleteFunc(d.sc.Aimed, func(scenario.Aimed) bool { return k.Keep("fault of a message") == 0 })
	n.Cuts = slices.DeleteFunc(n.Cuts, func(network.Cut) bool { return k.Keep("partition") == 0 })
	n.Rules = slices.DeleteFunc(n.Rules, func(network.Rule) bool { return k.Keep("fault of a message") == 0 })
}

func (d *draft) softenPath(k shrinkingDrawer, name string, p *network.Path) {
	if d.sp.latency == nil && !slices.Contains(d.sp.always, "delay") {
		switch delay := &p.Delay; k.Keep("latency of " + name) {
		case 0:
			*delay = d.leastDelay()
		case 1:
			delay.Min, delay.Mean, delay.Max = (delay.Min+1)/2, (delay.Mean+1)/2, (delay.Max+1)/2
		}
	}
	if d.sp.loss == nil && len(d.sp.always) == 0 && k.Keep("lost and slow "+name) == 0 {
		*p = network.Path{Delay: p.Delay}
	}
}

func (d *draft) softenClock(k shrinkingDrawer, name string, c *scenario.Clock) {
	switch k.Keep(ClockErrorOf(name)) {
	case 0:
		*c = scenario.Clock{}
	case 1:
		c.Rate, c.Offset = clock.Drift((c.Rate.Elapsed(1e9)-1e9)/2).Rate(), c.Offset/2
	}
	d.sc.Faults = slices.DeleteFunc(d.sc.Faults, func(f scenario.Fault) bool {
		return f.Kind == fault.Rate && f.On == name && f.Rate == c.Rate // it would change nothing
	})
}

// ClockErrorOf returns the label with which a space asks how much to keep of the error of a machine's clock.
func ClockErrorOf(machine string) string { return "clock error of " + machine }
