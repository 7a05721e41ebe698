package bubble

import "driftlock/sim/internal/run/holders"

// RecordHolder implements holders.Recorder.
func (k clock) RecordHolder(change holders.Change) {
	if !k.d.w.Rules().IsInspected() {
		return
	}
	change.Client, change.At = k.client.ID, k.d.driver.Now()
	k.d.atRest(func() {
		if h := &k.d.w.History; !h.Closed {
			change.After = h.Len()
			h.Holders().Add(change)
		}
	})
}
