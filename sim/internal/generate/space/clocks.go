package space

import (
	"time"

	"driftlock/clock"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// A client trusts its lock for a time on its own clock, and a server keeps the key for a
// time on its own clock. The lock breaks if the first time ends after the second: if the
// client's clock is slower than the server's by more than the ratio of the two times. The
// rates here are fractions, so that they can be exactly at that limit. See
// docs/reference/drift-math.md.

// clocks draws the rates of all clocks.
func (d *draft) clocks() {
	trust, lifetime := d.tightest(time.Millisecond)
	if trust <= lifetime && d.happens("expiry", 4) {
		for i := range d.sc.Nodes {
			d.sc.Nodes[i].Expiry = node.NonStrict // a key lives for up to a millisecond less
		}
	} else {
		trust, lifetime = d.tightest(0)
	}
	if len(d.sp.beyond) > 0 {
		drift := (lifetime - trust) * (10 + pick(d, "beyond", d.sp.beyond[0], d.sp.beyond[1:]...))
		d.spread(max(10*lifetime-drift, lifetime), 10*lifetime)
	} else {
		d.sc.ClockBound.DriftPPM = int64((d.sp.bound + clock.PPM - 1) / clock.PPM)
		d.slow, d.fast = (-d.sp.bound).Rate(), d.sp.bound.Rate()
	}
	for i := range d.sc.Clients {
		c := &d.sc.Clients[i]
		c.Clock.Rate = d.clientRate(c.Name)
	}
	for i := range d.sc.Nodes {
		n := &d.sc.Nodes[i]
		n.Clock.Rate = d.rate(n.Name, d.fast)
	}
}

// spread sets the slowest and the fastest rate, with a ratio of trust to life: either both
// are wrong, or one of them is 1.
func (d *draft) spread(trust, lifetime int64) {
	switch d.Int("spread", 0, 2) {
	case 0:
		d.slow, d.fast = clock.Ratio(2*trust, trust+lifetime), clock.Ratio(2*lifetime, trust+lifetime)
	case 1:
		d.fast = clock.Ratio(lifetime, trust)
	case 2:
		d.slow = clock.Ratio(trust, lifetime)
	}
}

// tightest returns how long a lock is trusted and how long its key lives, for the TTL that
// allows for the least drift. The key lives for less than the TTL.
func (d *draft) tightest(less time.Duration) (trust, lifetime int64) {
	for _, ttl := range d.ttls {
		t, l := int64(d.sc.Lock.Trust(clock.Duration(ttl))), int64(ttl.Truncate(time.Millisecond)-less)
		switch {
		case t <= 0: // the lock refuses this TTL
		case t > l:
			return t, l
		case trust == 0 || clock.Ratio(t, l).Cmp(clock.Ratio(trust, lifetime)) > 0:
			trust, lifetime = t, l
		}
	}
	return trust, lifetime
}

// rate draws the rate of a clock: often the worst, and otherwise a perfect one or any
// between the slowest and the fastest.
func (d *draft) rate(name string, worst clock.Rate) clock.Rate {
	slow, fast := -d.slow.Elapsed(-1e9), d.fast.Elapsed(1e9) // in parts per billion
	rate := pick(d, name+".rate", worst, clock.Rate{}, clock.Ratio(d.Int(name+".ppb", slow, fast), 1e9))
	if d.sp.skew != nil {
		return nearly(rate)
	}
	return rate
}

// clientRate draws the rate of a client or a host. Against a server, a slow one is the worst. But those of a service may
// also grant leases to each other, so there each is as often fast.
func (d *draft) clientRate(name string) clock.Rate {
	if d.sp.service && d.happens(name+".fast", 4) {
		return d.rate(name, d.fast)
	}
	return d.rate(name, d.slow)
}

// nearly returns a rate that is a millionth nearer to 1. With each change, a clock may lose a part of a nanosecond, so
// at the very limit of drift a lock withstands none.
func nearly(r clock.Rate) clock.Rate {
	const billion, millionth = 1_000_000_000, 1000
	off := r.Elapsed(billion) - billion
	return clock.Ratio(billion+off-min(max(off, -millionth), millionth), billion)
}

// extremeClocks puts the clocks at the limits of the space.
func (d *draft) extremeClocks(want Clocks) {
	var offset clock.Duration // of the machine that is ahead
	if d.sp.offset != nil {
		offset = *d.sp.offset
	} else if d.sp.skew != nil && d.sp.allows("offset") {
		offset = *d.sp.skew / 2
	}
	set := func(name string, c *scenario.Clock) {
		if want.Slow == name {
			c.Rate = nearly(d.slow)
		} else if want.Slow != "" {
			c.Rate = nearly(d.fast)
		}
		if want.Ahead == name || want.Behind != "" && want.Behind != name {
			c.Offset = offset
		} else if want.Behind == name || want.Ahead != "" {
			c.Offset = -offset
		}
	}
	for i := range d.sc.Clients {
		if c := &d.sc.Clients[i]; !c.User {
			set(c.Name, &c.Clock)
		}
	}
	for i := range d.sc.Nodes {
		set(d.sc.Nodes[i].Name, &d.sc.Nodes[i].Clock)
	}
}

// startClock draws what the wall clock of a machine shows at the start.
func (d *draft) startClock(name string) (c scenario.Clock) {
	if most := d.sp.offset; most != nil {
		c.Offset = d.span(name+".offset.any", -*most, *most)
	} else if d.sp.skewAddsOffsets() {
		c.Offset = d.addedOffset(name)
	} else if d.offsets && d.sp.skew != nil {
		c.Offset = d.skewedOffset(name)
	} else if d.offsets && d.sp.service { // a service that stores timestamps needs as long to recover
		c.Offset = pick(d, name+".offset", 0, d.span(name+".offset.any", -d.ttl, d.ttl))
	} else if d.offsets { // at the end of a millisecond, a server takes nearly all of it off the life of a key
		c.Offset = pick(d, name+".offset", 999_999, 0, d.span(name+".offset.any", -3600e9, 3600e9))
	}
	return c
}
