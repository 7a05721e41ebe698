package report

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/history/holders"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/timeline"
)

// tokenRequests returns the requests that have produced the fencing tokens of a failure, in the order of their effects.
// It adds those at which a fault was injected, and the last one before the check. It returns nil for a failure that is
// not about tokens.
func tokenRequests(o *outcome.Outcome, all *timeline.Timeline) []*timeline.Request {
	var producers []*timeline.Request
	for _, change := range o.History.Holders().Changes {
		if change.Kind == holders.Fenced && change.Token.IsBlamed {
			producers = append(producers, producersOf(change, all)...)
		}
	}
	if len(producers) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all.Requests), func(r *timeline.Request) bool {
		isHit := r.Injected && r.At <= o.At()
		return r.IsQueued() || !isHit && !r.Checked && !slices.Contains(producers, r)
	})
}

// producersOf returns the last requests that a client has sent before it read a token. A call that waits for the lock
// makes many attempts, and only the last one matters, so the list ends when it has as many requests as a grant needs.
// A request that was not executed, such as a script that the server lacks, is listed but does not count.
func producersOf(read holders.Change, all *timeline.Timeline) (producers []*timeline.Request) {
	sent := slices.DeleteFunc(slices.Clone(all.Requests), func(r *timeline.Request) bool {
		isBeforeRead := r.At < read.At || r.Returned.Happened() && r.Returned.Step <= read.After
		return r.Client != read.Client || r.At < read.Token.Since || !isBeforeRead || event.IsPing(r.Call)
	})
	slices.SortStableFunc(sent, func(a, b *timeline.Request) int { return a.Step - b.Step })
	missing := read.Token.Requests
	for _, r := range slices.Backward(sent) {
		if missing == 0 {
			break
		}
		producers = append(producers, r)
		if r.Result != history.Postponed {
			missing--
		}
	}
	return producers
}
