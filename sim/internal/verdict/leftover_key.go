package verdict

import (
	"slices"
	"sync"
	"time"

	"driftlock/internal/lock/transport"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/scenario"
)

// leftoverKey finds keys that are still there long after a release or a failed attempt has
// returned.
func leftoverKey(c *Checker) {
	delays := sync.OnceValues(c.delays) // most runs don't need them
	for i := range c.Blocks {
		b, next := &c.Blocks[i], int64(scenario.Never)
		// A flawed lock may use an owner value again. Then each attempt must delete what was set
		// before the next one began.
		for n := c.owners[b.set.Owner].attempt; n > 0 && b.From < next; n = c.attempts[n].before {
			a := &c.attempts[n]
			next = a.At
			if b.To-a.over <= int64(c.sc.Lock.NodeTimeout) || b.set.Key != a.Key {
				continue
			}
			timeout, longest := delays()
			due := due(c, a, b, timeout, longest)
			s := suspect{client: a.Client, from: a.At, until: b.To, key: b}
			if due >= b.To || due > c.sc.Last() || c.isExcused(scenario.LeftoverKey, s) {
				continue
			}
			c.report(Violation{Invariant: scenario.LeftoverKey, At: due, Key: b.Key, Margin: time.Duration(due - b.To)}, b.To-due,
				"%s was done with %q at %v. %s should have deleted its key by %v, but kept it until %v", c.client(a.Event), b.Key, a.over, c.sc.Nodes[b.Node].Name, due, b.To)
		}
	}
}

// due returns when a node must have deleted the key of an attempt, or Never if it need not.
//
// If all goes well, that is after the node timeout and twice the longest delay of a message,
// because the release waits for the answer to its acquire. After each problem between the client
// and the node, the client may have to wait until its connection gives up, and then until it
// sends the release again. It does so until the key should have expired. A program that has ended
// can't send anything again, but it must not leave a key on a node that had always answered in
// time.
func due(c *Checker, a *attempt, b *Block, timeout, longest int64) int64 {
	const unlimited = scenario.Never / 4
	if max(longest, timeout) > unlimited {
		return scenario.Never
	}
	due := a.over + max(timeout, longest) + 2*longest
	exited := slices.ContainsFunc(c.h.All, func(e history.Event) bool { return event.IsExit(&e) && e.Client == a.Client })
	from, line, expired := a.At, c.clock(int(a.Client)), int64(scenario.Never)
	if exited {
		from = 0
	}
	if len(c.TTLs) > 0 {
		expired = line.Reach(a.freeing, line.At(a.freeing)+int64(slices.Min(c.TTLs)))
	}
	for due < b.To && due <= c.sc.Last() {
		wrong := problem(c, a, b.Node, from, due, exited)
		if wrong < 0 {
			break
		}
		wait := line.LongestWait(wrong, int64(c.sc.Lock.GiveUp)+int64(transport.LongestPause))
		again := wrong + wait + 3*longest // the client has sent the release again
		if exited || max(wrong, wait) > unlimited || again >= expired {
			return scenario.Never
		}
		from, due = wrong+1, max(due, again)
	}
	return due
}

// problem looks for something that kept a client from reaching a node between two instants. It returns when that was
// over, or -1 if there was nothing.
func problem(c *Checker, a *attempt, node int, from, until int64, exited bool) int64 {
	if end := max(overlap(c.nodes[node].Away, from, until), overlap(c.clients[a.Client].Away, from, until)); end >= 0 {
		return end
	}
	for _, f := range c.sc.Faults {
		refuses := f.On == c.sc.Nodes[node].Name && fault.Of(f.Kind).Has(fault.Refuses)
		if refuses && int64(f.At) <= until && from < f.End() {
			return f.End()
		}
	}
	for i := range c.h.All {
		e := &c.h.All[i]
		if e.At > until {
			break
		}
		if e.At < from || int(e.Node) != node || e.Client != a.Client {
			continue
		}
		isLateForExit := exited && e.Kind == history.Answered && late(c, e) // the client may not have waited for it
		if event.NeverArrives(e) || e.Kind == history.GaveUp || isLateForExit {
			return e.At
		}
	}
	return -1
}

// late reports whether an answer came later than the node timeout.
func late(c *Checker, answer *history.Event) bool {
	sent := c.request(history.Sent, answer)
	return sent != nil && c.clock(int(sent.Client)).At(event.Arrival(answer))-sent.Local >= int64(c.sc.Lock.NodeTimeout)
}
