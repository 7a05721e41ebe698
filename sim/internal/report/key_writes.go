package report

import (
	"fmt"
	"slices"

	"driftlock/redlock"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/scenario"
)

// keyWrites lists the last requests for the Redis key of a lock that has had two holders, and says if a value was used
// twice. It lists the last writes of all clients, and the last requests of each holder even if they changed nothing. A
// renewal that was refused, and whose result the code has ignored, may be the whole bug.
func keyWrites(o *outcome.Outcome, all *timeline.Timeline) prose.Rows {
	lines, reused := lockWrites(o, all)
	return prose.Rows{prose.RowOf("Writes:", lines...), prose.RowOf("Value:", reused)}
}

func hasTwoHolders(o *outcome.Outcome) bool {
	return o.Violation != nil && o.Violation.Invariant == scenario.TwoHolders
}

// lockWrites returns the texts of keyWrites.
func lockWrites(o *outcome.Outcome, all *timeline.Timeline) (lines []string, reused string) {
	if !hasTwoHolders(o) {
		return nil, ""
	}
	requests, attempts := all.Requests, attemptsOf(o)
	writes := slices.DeleteFunc(slices.Clone(requests), func(r *timeline.Request) bool {
		return !r.Writes || !isForKey(o, r, r.Key)
	})
	key := lockKey(o, writes, attempts)
	if key == "" && !slices.ContainsFunc(requests, func(r *timeline.Request) bool { return r.ToPeer }) {
		key = lastSharedKey(writes) // the lock can only be in Redis, as in a hash
	}
	writes = slices.DeleteFunc(writes, func(r *timeline.Request) bool { return r.Key != key })
	if key == "" || len(writes) == 0 {
		return nil, ""
	}
	const mostForEachServer, most = 6, 12
	listed := lastOf(writes, min(mostForEachServer*len(o.Scenario.Nodes), most))
	isListed := map[*timeline.Request]bool{}
	v := o.Violation
	ofHolders := slices.Concat(lastOfHolder(o, requests, key, v.Lease), lastOfHolder(o, requests, key, v.Other))
	for _, r := range slices.Concat(listed, ofHolders) {
		isListed[r] = true
	}
	for _, r := range requests {
		switch {
		case isListed[r]:
			alone := *r
			alone.Checked, alone.Transaction = false, nil
			lines = append(lines, requestLine(o.History, all, &alone, ""))
		case r.Writes && isForKey(o, r, key):
			lines = appendEllipsis(lines)
		}
	}
	attempts = slices.DeleteFunc(attempts, func(a attempt) bool { return a.key != key })
	hasLateWrite := slices.ContainsFunc(listed, (*timeline.Request).IsLate)
	return lines, reusedValue(attempts, hasLateWrite)
}

// isForKey reports whether a request went to Redis with a key, no later than the failure.
func isForKey(o *outcome.Outcome, r *timeline.Request, key string) bool {
	return r.Key == key && !r.ToPeer && !event.IsToFake(r.Call) && r.Effect().At <= o.At()
}

// lastOfHolder returns the last few requests for a key by the holder of a lease, which may be nil.
func lastOfHolder(o *outcome.Outcome, requests []*timeline.Request, key string, lease *invariants.Lease) []*timeline.Request {
	const most = 3 // with three servers, that is one renewal
	return lastOf(slices.DeleteFunc(slices.Clone(requests), func(r *timeline.Request) bool {
		return lease == nil || o.Scenario.Clients[r.Client].Name != lease.Client || !isForKey(o, r, key)
	}), most)
}

func lastOf(requests []*timeline.Request, n int) []*timeline.Request {
	return requests[max(0, len(requests)-n):]
}

// An attempt is a SET NX with a TTL that a server has executed, also in a script.
type attempt struct {
	client, key, value string
	server             int16
	at                 int64
	isGranted          bool
}

// attemptsOf returns the attempts up to the failure.
func attemptsOf(o *outcome.Outcome) (attempts []attempt) {
	h := o.History
	for _, e := range h.All {
		if e.Kind == history.Executed && e.Op == redlock.OpAcquire && e.At <= o.At() {
			attempts = append(attempts, attempt{
				client: h.Scenario.Clients[e.Client].Name, key: h.Text(e.Key), value: h.Text(e.Owner),
				server: e.Node, at: e.At, isGranted: e.Status == redlock.Done,
			})
		}
	}
	return attempts
}

// lockKey returns the key that the violation names, or else the last one that was asked for more than once, or "".
func lockKey(o *outcome.Outcome, writes []*timeline.Request, attempts []attempt) string {
	asked := map[string]int{}
	for _, a := range attempts {
		asked[a.key]++
	}
	if asked[o.Violation.Key] > 0 {
		return o.Violation.Key
	}
	for _, r := range slices.Backward(writes) {
		if asked[r.Key] > 1 {
			return r.Key
		}
	}
	return ""
}

// lastSharedKey returns the last key that two clients have written, or "".
func lastSharedKey(writes []*timeline.Request) string {
	lastWriter := map[string]int{}
	for _, r := range slices.Backward(writes) {
		if client, isKnown := lastWriter[r.Key]; isKnown && client != r.Client {
			return r.Key
		}
		lastWriter[r.Key] = r.Client
	}
	return ""
}

// reusedValue says that one of a server's last two grants has the value of an earlier attempt, or returns "". An
// attempt that was refused matters only if a write came late, which may be its clean-up.
func reusedValue(attempts []attempt, hasLateWrite bool) string {
	const holders = 2
	laterGrants, aboutRefusal := map[int16]int{}, ""
	for i, grant := range slices.Backward(attempts) {
		if !grant.isGranted || laterGrants[grant.server] == holders {
			continue
		}
		laterGrants[grant.server]++
		for _, earlier := range slices.Backward(attempts[:i]) {
			switch {
			case earlier.server != grant.server || earlier.value != grant.value:
			case earlier.isGranted:
				return fmt.Sprintf("the grants to %s at %s and to %s at %s stored the same value, so the server cannot tell them apart",
					earlier.client, rounded(earlier.at), grant.client, rounded(grant.at))
			case hasLateWrite:
				aboutRefusal = fmt.Sprintf("the grant to %s at %s stored the same value as %s's refused attempt at %s, "+
					"so the server cannot tell them apart", grant.client, rounded(grant.at), earlier.client, rounded(earlier.at))
			}
		}
	}
	return aboutRefusal
}
