package judge

import (
	"context"
	"io"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/target"
	"driftlock/internal/simdata/course"
	"driftlock/internal/simdata/fault"
	"driftlock/internal/simdata/settings"
	"driftlock/sim/history"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/space"
)

// This file is about the writes that a failover has lost.

// withFewerLostWrites returns a run with the same failure whose only failover is aimed at one of the lost writes, and loses fewer. It
// returns nil if there is none.
func (j *Judge) withFewerLostWrites(ctx context.Context, sp space.Space, o *Outcome) *Outcome {
	const mostTried = 16
	isAimed := func(a scenario.Aimed) bool { return a.Kind == fault.FailoverAfter }
	isTimed := func(f scenario.Fault) bool { return f.Kind == fault.Failover }
	if !j.code || !slices.ContainsFunc(o.History.Scenario.Faults, isTimed) {
		return nil
	}
	if !slices.ContainsFunc(o.Scenario.Aimed, isAimed) && !settings.Of(sp).AllowsAimed(fault.FailoverAfter) {
		return nil
	}
	lost := o.lostWrites()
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
			sc.Aimed = append(sc.Aimed, new(target.New(base, o.History, indexOf(o.History, r.Call))).Aim(fault.FailoverAfter, after))
			if ctx.Err() != nil || sc.Check() != nil {
				continue
			}
			again := j.Try(sc)
			if o.Like(again) && len(again.lostWrites()) < len(lost) && (o.keeps == nil || o.keeps(again.History)) {
				return again.inPlaceOf(o)
			}
		}
	}
	return nil
}

// indexOf returns the number of one of a history's calls.
func indexOf(h *history.History, call *history.Call) int {
	for n := range h.Calls {
		if &h.Calls[n] == call {
			return n
		}
	}
	return -1
}

// lostWrites returns those that failovers have undone before the failure.
func (o *Outcome) lostWrites() []*course.Request {
	return slices.DeleteFunc(o.course().Requests, func(r *course.Request) bool { return !r.IsLost || r.LostAt > o.at() || r.IsQueued() })
}

func (o *Outcome) writeLostWrites(w io.Writer) {
	if !o.Shrinkable() {
		return
	}
	var lines []string
	for _, r := range o.lostWrites() {
		for _, command := range r.Transaction {
			command.Rank = 1
		}
		r.Checked = false
		lines = append(lines, requestLine(o.History, r, ""))
	}
	writeList(w, "Lost:", lines)
}
