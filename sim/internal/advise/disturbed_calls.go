package advise

// This file lists the calls of a failing run that the network may have disturbed, each as the aimed fault that would do
// the same. Say a partition lasts from 10s to 18s:
//
//	a SET that left at 11s and never arrived    becomes a lost request at that SET
//	a GET that left at 12s and arrived at 18s   becomes a request that is 6s late
//
// These are only suspects. A rerun must show which of them the failure needs.

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// mostSuspects limits the list, because each suspect costs up to five runs.
const mostSuspects = 16

// A disturbance returns the kinds and lengths of the faults that do to a request what the network may have done to it.
type disturbance func(*timeline.Request) []scenario.Aimed

// disturbedCalls returns aimed faults that do what the network may have done to the calls of a run. Each line of code
// gets a turn before any gets its second.
func disturbedCalls(o *outcome.Outcome, fateOf disturbance) []scenario.Aimed {
	h := o.History
	var first, again []scenario.Aimed
	requests, seen := timeline.Of(h, nil), map[string]bool{}
	for n := range h.Calls {
		r := requests.Request(&h.Calls[n])
		if r == nil || r.Injected || r.At > o.At() {
			continue
		}
		for _, a := range fateOf(r) {
			list, source := &first, string(a.Kind)+r.Name+r.Where()
			if seen[source] {
				list = &again
			}
			seen[source] = true
			if len(*list) < mostSuspects {
				*list = append(*list, new(target.New(o.Scenario, h, n)).Aim(a.Kind, a.For))
			}
		}
	}
	all := append(first, again...)
	return all[:min(len(all), mostSuspects)]
}

// A leg is the way of a request, or that of its reply.
type leg struct {
	left, arrived callinfo.Instant
	late, lost    scenario.AimedKind
}

// legsOf returns the legs of a request that have begun.
func legsOf(r *timeline.Request) []leg {
	legs := []leg{
		{r.Sent(), r.Served, fault.LateRequest, fault.LostRequest},
		{r.Served, r.Returned, fault.LateReply, fault.LostReply},
	}
	return slices.DeleteFunc(legs, func(l leg) bool { return !l.left.Happened() })
}

func (l leg) delay() clock.Duration { return clock.Duration(l.arrived.At - l.left.At) }

// byChance is the disturbance by the faults that a network has for single messages. Either direction counts, because a call
// also suffers from what happens to the handshake before it.
func byChance(n *network.Config) disturbance {
	late, loses := max(n.Request.SlowBy, n.Reply.SlowBy), n.Request.LossPPM+n.Reply.LossPPM > 0
	for _, rule := range n.Rules {
		late, loses = max(late, rule.Late), loses || rule.Drop
	}
	return func(r *timeline.Request) (faults []scenario.Aimed) {
		for _, l := range legsOf(r) {
			if late > 0 && (!l.arrived.Happened() || l.delay() >= late) {
				faults = append(faults, scenario.Aimed{Kind: l.late, For: late})
			}
			if loses && !l.arrived.Happened() {
				faults = append(faults, scenario.Aimed{Kind: l.lost})
			}
		}
		return faults
	}
}

// byCuts is the disturbance by partitions. TCP delivers a message when the partition is over, unless its connection was
// reset.
func byCuts(cuts []network.Cut) disturbance {
	return func(r *timeline.Request) (faults []scenario.Aimed) {
		for _, l := range legsOf(r) {
			hasOutlasted := func(c network.Cut) bool {
				end := int64(c.At + c.For)
				return c.For > 0 && l.left.At < end && end <= l.arrived.At
			}
			switch {
			case !l.arrived.Happened():
				faults = append(faults, scenario.Aimed{Kind: l.lost})
			case slices.ContainsFunc(cuts, hasOutlasted):
				faults = append(faults, scenario.Aimed{Kind: l.late, For: l.delay()})
			}
		}
		return faults
	}
}
