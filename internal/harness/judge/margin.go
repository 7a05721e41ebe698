package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/arith"
	"driftlock/internal/model/fault"
	"driftlock/sim/scenario"
)

// A margin is the time from the last moment at which a holder works to the first at which a rival can.
type margin struct {
	is              clock.Duration
	lease           clock.Duration
	in              scenario.Scenario // which has the clocks and the latency
	countsFromReply bool
	of              mark
}

// A noMargin says why none could be measured.
type noMargin string

const (
	unmarked            noMargin = "the code marks no work with p.Critical or p.Resource"
	noRivals            noMargin = "the space has only one client"
	noOutage            noMargin = "the space rules out a partition that outlasts the lease"
	noPause             noMargin = "the space rules out the pause that would push the work to the end of the lease"
	noRequestBeforeWork noMargin = "the first client does not work when it is alone, or asks no other machine before"
	leavesNoTrace       noMargin = "a holder that is cut off never writes, and no p.Critical shows when it stops"
	noRivalGetsIn       noMargin = "no rival got in while the holder was cut off. If the lease is long, set the space's TTL"
	noRivalAsks         noMargin = "no rival asked the other clients shortly before a lease ended"
	nothingExcludes     noMargin = "a rival gets in at once. If a very short lease keeps it out, set the space's TTL"
	neverStops          noMargin = "the holder still works after the longest pause or outage, so it has no deadline"
)

// noMargin notes why the margin of the first work could not be measured.
func (a *aimer) noMargin(why noMargin) { a.Coverage.aimed.noMargin = why }

func (a *aimer) noteUnmeasured(what string, why noMargin) {
	list := &a.Coverage.aimed.unmeasured
	if text := fmt.Sprintf("the drift margin of %s: %s", what, why); !slices.Contains(*list, text) {
		*list = append(*list, text)
	}
}

func (a *aimer) noteMargin(m margin) {
	if least := &a.Coverage.aimed.margin; a.mayGoOn() && (*least == nil || m.is < (*least).is) {
		*least = &m
	}
}

// rounded returns the margin to about the precision with which it was measured.
func (m *margin) rounded() time.Duration {
	unit := min(time.Millisecond, time.Duration(arith.LastDigit(int64(m.lease), 3)))
	return time.Duration(m.is).Round(unit)
}

// String returns the margin with the clocks that it holds for.
func (m *margin) String() string {
	return fmt.Sprintf("%v%s %s", m.rounded(), clauseIf(m.of.oneOfSeveral, fmt.Sprintf(" for %q", m.of)), m.conditions())
}

func (m *margin) conditions() string {
	sc := &m.in
	other := sc.Clients[len(sc.Clients)-1]
	if len(sc.Nodes) > 0 {
		other = scenario.Client{Name: sc.Nodes[0].Name, Clock: sc.Nodes[0].Clock}
	}
	var clocks []string
	if slow, fast := rateOf(sc, sc.Clients[holder]), rateOf(sc, other); slow != fast {
		clocks = append(clocks, fmt.Sprintf("runs %s and the others %s", speed(slow), speed(fast)))
		if slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == fault.Rate }) {
			clocks[0] += ", until they are as far apart as Skew allows"
		}
	}
	if behind := other.Clock.Offset - sc.Clients[holder].Clock.Offset; behind > 0 {
		clocks = append(clocks, "is "+scenario.Span(behind)+" behind")
	}
	text := "with exact clocks"
	if len(clocks) > 0 {
		text = "if the holder's clock " + strings.Join(clocks, ", and ")
	}
	if latency := max(sc.Network.Reply.Delay.Min, sc.Network.Reply.Delay.Max); latency > edgeLatency {
		text += fmt.Sprintf(". That includes what a latency of %s adds", scenario.Span(latency))
	}
	return text
}

// rateOf returns the rate of a machine's clock at the start of a run.
func rateOf(sc *scenario.Scenario, m scenario.Client) clock.Rate {
	for _, f := range sc.Faults {
		if f.On == m.Name && f.Kind == fault.Rate && f.At == 0 {
			return f.Rate
		}
	}
	return m.Clock.Rate
}

func speed(r clock.Rate) string { return cmp.Or(scenario.Speed(r), "right") }

// marginError returns an error if the test demands a margin that was not measured.
func (c *Coverage) marginError() error {
	switch least, m := c.rules.MinMargin, c.aimed.margin; {
	case least == nil:
	case m == nil:
		return fmt.Errorf("simtest.MinMargin(%v) asks for a drift margin, but none was measured: %s", *least,
			cmp.Or(c.aimed.noMargin, "the search ran out of time"))
	case m.rounded() < *least:
		return fmt.Errorf("the drift margin is %v. simtest.MinMargin asks for %v: stop the work %v earlier",
			m, *least, *least-m.rounded())
	case len(c.aimed.unmeasured) > 0:
		return fmt.Errorf("simtest.MinMargin(%v) asks for the margin of all marked work, but the search could not measure %s",
			*least, c.aimed.unmeasured[0])
	case c.aimed.outOfTime:
		return fmt.Errorf("simtest.MinMargin(%v) needs all aimed runs, but the search ran out of time", *least)
	}
	return nil
}

// advice returns what to do about a failure that comes from a negative margin.
func (m *margin) advice() string {
	if m.countsFromReply {
		return "count the lease from before the request that takes or renews it, and not from its reply, which may be late"
	}
	return fmt.Sprintf("stop the work at least %v earlier in each lease: the drift margin is %v", -m.rounded(), m)
}
