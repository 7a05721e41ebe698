package invariants

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// lostUpdate finds writes that rest on a read, although the resource has accepted another write since that read.
// It needs to know nothing about locks.
func lostUpdate(c *Checker) {
	if !slices.ContainsFunc(c.writes, func(w write) bool { return w.Kind == history.Used && event.ReadStep(w.Event) != 0 }) {
		return
	}
	latest := map[history.Text]int{} // the step of the last write that each resource has accepted
	for i := range c.h.All {
		e := &c.h.All[i]
		if !event.IsWrite(e) {
			continue
		}
		resource := event.Resource(e)
		if read := event.ReadStep(e); read != 0 && latest[resource] > read {
			lost := c.h.Event(latest[resource])
			v := Violation{Invariant: scenario.LostUpdate, At: e.At, Key: c.h.Text(resource), Call: c.callOf(e)}
			c.report(v, e.At-c.h.Event(read).At, "%s read %s at %v and wrote it at %v, which lost the write of %s at %v",
				c.client(e), v.Key, c.h.Event(read).At, e.At, c.client(&lost), lost.At)
		}
		latest[resource] = i + 1
	}
}
