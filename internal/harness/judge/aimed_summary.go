package judge

import (
	"slices"

	"driftlock/internal/harness/ledger"
	"driftlock/internal/simdata/fault"
)

// This file says what the ledger has about aimed faults.

// aimedCoverage is what a summary says about those that were tried.
func (c *Coverage) aimedCoverage() (r remarks) {
	calls, places, faults := map[uint64]bool{}, map[string]bool{}, 0
	for _, e := range c.Ledger.Where(func(e *ledger.Entry) bool { return e.Struck > 0 }) {
		if e.Subject == ledger.Place {
			places[e.Name] = true
			continue
		}
		calls[e.Call] = true
		faults++
	}
	r.addIf(faults > 0, "%d distinct calls met %d aimed faults", len(calls), faults)
	r.addIf(len(places) > 0, "places at which a goroutine was preempted: %d", len(places))
	return r
}

// whyNotAimed has each reason why a fault is not tried, as the end of a sentence about some of them.
var whyNotAimed = []struct {
	ledger.Reason
	text string
}{
	{ledger.OutOfTime, "for lack of time (raise -timeout, or give -driftlock.time more)"},
	{ledger.Capped, "the least promising, which are beyond the search's limit (-driftlock.time lifts it)"},
	{ledger.BeyondSize, "beyond the size of a short search (-rapid.checks lifts that)"},
	{ledger.NoRoom, "for which the space's length or edits leave no room"},
	{ledger.Missed, "whose call was not made again in the run with the fault (usual if timing decides a call, and no sign of a bug)"},
}

// skippedFaults is what a summary says about the others.
func (c *Coverage) skippedFaults() (r remarks) {
	faults := c.Ledger.Where(func(e *ledger.Entry) bool {
		return isAboutFault(e) && (e.Fault != "" || e.Subject == ledger.Place) && e.Reason != ledger.NotAsked
	})
	skipped := func(why ledger.Reason) []*ledger.Entry {
		return c.Ledger.Where(func(e *ledger.Entry) bool { return isAboutFault(e) && e.Reason == why })
	}
	name := func(e *ledger.Entry) string { return e.Name }
	for _, why := range whyNotAimed {
		left := skipped(why.Reason)
		if len(left) > 0 && left[0].Fault == "" && left[0].Subject == ledger.Call {
			r.addIf(true, "aimed faults %s", why.text)
		} else {
			r.addIf(len(left) > 0, "%d of %d aimed faults, %s: at %s", len(left), len(faults), why.text, some(distinct(left, name)))
		}
	}
	deep, ruledOut := distinct(skipped(ledger.TooDeep), name), distinct(skipped(ledger.RuledOut), func(e *ledger.Entry) string { return e.Fault })
	r.addIf(len(deep) > 0, "aimed faults at calls that only %d others bring to light: %s", c.Ledger.Depth(), some(deep))
	r.addIf(len(ruledOut) > 0, "aimed faults that the space rules out: %s", some(ruledOut))
	return append(r, distinct(skipped(ledger.NotAsked), func(e *ledger.Entry) string { return fault.Aimed(e.Fault).Lasting })...)
}

func isAboutFault(e *ledger.Entry) bool { return e.Subject != ledger.Work && e.Subject != ledger.Race }

// distinct returns something of each entry, once.
func distinct(entries []*ledger.Entry, of func(*ledger.Entry) string) (texts []string) {
	for _, e := range entries {
		if text := of(e); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}
