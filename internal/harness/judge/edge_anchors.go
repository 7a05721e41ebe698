package judge

import (
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/sim/history"
)

// An anchor is a request that may give or renew a lease.
type anchor struct {
	target
	done   clock.Duration // by then the holder has the reply
	renews bool           // it was made during the work
}

// anchorsOf returns the holder's last request before it begins to work, and some that succeed during that work: the
// first of each sort and, if the work ends with a write, the last.
func anchorsOf(o *Outcome, m mark, begun start) (anchors []anchor) {
	h := o.History
	ends, spared := min(m.end(h, begun), faultsEnd(&o.Scenario)), workplaces(h, holder)
	settled := o.Scenario.Lock.TTL/1000 + 20*max(o.Scenario.Network.Reply.Delay.Min, o.Scenario.Network.Reply.Delay.Max)
	grant, last := -1, -1
	var renewals []int
	for i := range h.Calls {
		c := &h.Calls[i]
		isWork := c.ToPeer && slices.Contains(spared, h.Scenario.Place(int(h.Event(c.Step).Node)))
		known := func(n int) bool { return idOf(&h.Calls[n]) == idOf(c) }
		switch at := clock.Duration(c.At); {
		case c.Client != holder || !isStrikable(h, c) || !event.IsRequest(c) || isWork || at+settled >= ends && at >= begun.at:
		case at < begun.at:
			grant = i
		case c.Result == history.Succeeded:
			if last = i; len(renewals) < maxRenewals && !slices.ContainsFunc(renewals, known) {
				renewals = append(renewals, i)
			}
		}
	}
	if grant < 0 {
		return nil
	}
	if last >= 0 && m.resource != "" && !slices.Contains(renewals, last) {
		renewals = append(renewals, last)
	}
	anchors = []anchor{{newTarget(o, grant), begun.at, false}}
	for _, n := range renewals {
		anchors = append(anchors, anchor{newTarget(o, n), clock.Duration(h.Calls[n].At) + settled, true})
	}
	return anchors
}
