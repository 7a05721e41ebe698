package margin

// Any request during the work may be a renewal, so each is measured as one. If the work ends before a deadline shows, the test is
// told to let it take longer. This file exempts a request that is known to renew nothing, such as a heartbeat to a list of members.

import (
	"slices"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/history"
)

// keyRenewals returns when a client has extended the TTL of a key, with Driftlock's lock or with a client of Redis.
func keyRenewals(r *outcome.Outcome, client int) (times []clock.Duration) {
	for _, renewal := range r.Notes.Renewals {
		if renewal.Client == client {
			times = append(times, clock.Duration(renewal.At))
		}
	}
	for i := range r.History.All {
		e := &r.History.All[i]
		if e.Kind == history.Executed && e.Op == redlock.OpExtend && e.Status == redlock.Done && int(e.Client) == client {
			times = append(times, clock.Duration(e.At))
		}
	}
	return times
}

// leavesLeaseAlone reports whether the holder keeps its lease by renewing a key, and the requests of the cut point have neither
// renewed nor set one.
func (r *cutResult) leavesLeaseAlone() bool {
	isMeanwhile := func(at clock.Duration) bool { return r.firstSent <= at && at <= r.lastAnswered }
	setsKey := slices.ContainsFunc(r.keys, func(k lockKey) bool { return isMeanwhile(k.setAt) })
	return len(r.renewedAt) > 0 && !slices.ContainsFunc(r.renewedAt, isMeanwhile) && !setsKey
}
