package diagnosis

import (
	"context"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/space"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file is about the writes that a failover has lost.

// withFewerLostWrites returns a run with the same failure whose only failover is aimed at one of the lost writes, and loses fewer. It
// returns nil if there is none.
func (d Diagnoser) withFewerLostWrites(ctx context.Context, sp space.Space, o *outcome.Outcome) *outcome.Outcome {
	const mostTried = 16
	isAimed := func(a scenario.Aimed) bool { return a.Kind == fault.FailoverAfter }
	isTimed := func(f scenario.Fault) bool { return f.Kind == fault.Failover }
	if !d.judge.HasWorkload() || !slices.ContainsFunc(o.History.Scenario.Faults, isTimed) {
		return nil
	}
	if !slices.ContainsFunc(o.Scenario.Aimed, isAimed) && !sp.Settings().AllowsAimed(fault.FailoverAfter) {
		return nil
	}
	lost := o.LostWrites()
	if len(lost) < 2 {
		return nil
	}
	base := o.Scenario.Clone()
	base.Aimed, base.Faults = slices.DeleteFunc(base.Aimed, isAimed), slices.DeleteFunc(base.Faults, isTimed)
	slower := base.Clone() // a failover loses all writes of an instant, and without latency those may be many
	slower.Network.Request.Delay = network.Delay{Min: clock.Duration(time.Millisecond)}
	if base.Network.Request.Delay == (network.Delay{}) && space.Contains(sp, slower, o.Scenario) {
		base = slower
	}
	for _, isAtOnce := range []bool{true, false} { // the code may have to read its write back first
		for _, r := range slices.Backward(lost[max(0, len(lost)-mostTried):]) {
			var after clock.Duration
			if !isAtOnce {
				after = clock.Duration(r.LostAt-r.Served.At) + 4*target.Latency(&base)
			}
			sc := base.Clone()
			sc.Aimed = append(sc.Aimed, new(target.New(base, o.History, slices.Index(o.History.Calls, *r.Call))).Aim(fault.FailoverAfter, after))
			if ctx.Err() != nil || sc.Check() != nil {
				continue
			}
			again := d.try(sc)
			if d.mayReplace(o, again) && len(again.LostWrites()) < len(lost) {
				return again
			}
		}
	}
	return nil
}
