package belief

import (
	"cmp"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
)

// Process.Holds is given only a key and a deadline. This file finds in the history which owner value the caller means, and
// whether the call reports a grant or an extension.

// OwnerOf returns the owner value of the lock that the process has on a key at a true time, or "".
func (h *Holder) OwnerOf(key string, at int64) string {
	if !h.recordOf(key).hasRequests {
		return ""
	}
	owner := h.onMostServers(key, at)
	if owner == 0 {
		owner = h.lastSet(key)
	}
	value := h.tracker.cluster.History.Text(owner)
	if held := h.ClaimOn(key); held != nil && event.IsPlaceholder(value) && !h.isCreatedAgain(key) {
		return held.Owner
	}
	return value
}

// isCreatedAgain reports whether the process has created a key on a majority since its last grant or extension. For a lock
// in a hash, only that tells a new lease from an extension: each server has its own placeholder instead of an owner value.
func (h *Holder) isCreatedAgain(key string) bool {
	created := map[int16]bool{}
	for e := range h.eventsOn(key) {
		if e.Kind == history.Granted || e.Kind == history.Extended {
			break
		}
		if event.ChangesKey(e) && lockop.Acquires(e.Op) {
			created[e.Node] = true
		}
	}
	return h.isMajority(len(created))
}

// onMostServers returns the value of the process that is unexpired on the most servers, or 0. The value that was set
// last may be another: a SET of an abandoned attempt can reach a server at any time. A server that has crashed still
// counts, because its reply may be part of the quorum.
func (h *Holder) onMostServers(key string, at int64) (most history.Text) {
	servers, isSeen := map[history.Text]int{}, map[int16]bool{}
	for e := range h.eventsOn(key) {
		if !event.ChangesKey(e) || e.Owner == 0 || isSeen[e.Node] {
			continue
		}
		isSeen[e.Node] = true
		millisecond := h.tracker.cluster.Servers[e.Node].Wall.At(at) / int64(time.Millisecond)
		if event.KeepsKey(e) && millisecond <= event.Expiry(e) {
			servers[e.Owner]++
		}
		if servers[e.Owner] > servers[most] {
			most = e.Owner
		}
		if h.isMajority(servers[most]) {
			break
		}
	}
	return most
}

func (h *Holder) isMajority(servers int) bool {
	return 2*servers > len(h.tracker.cluster.Scenario.Nodes)
}

// lastSet returns the owner value with which the process set a key last, or 0. If it used its Transport,
// only the connections know which server did that. So its last attempt counts.
func (h *Holder) lastSet(key string) (asked history.Text) {
	for e := range h.eventsOn(key) {
		switch {
		case !lockop.Acquires(e.Op):
		case event.ChangesKey(e):
			return e.Owner
		case e.Kind == history.Asked:
			asked = cmp.Or(asked, e.Owner)
		}
	}
	return asked
}

// IsAcquiredAgain reports whether a lease has run out, and the process has since acquired a majority with the same
// owner value. It must have used the command of its first acquire: an extension that sets lost keys again is no acquire.
func (h *Holder) IsAcquiredAgain(key, owner string) bool {
	if event.IsPlaceholder(owner) {
		return h.isCreatedAgain(key)
	}
	var firstSet, lastSet, lease *history.Event
	setAgain := map[int16]bool{}
	for e := range h.eventsOn(key) {
		isGrant := e.Kind == history.Granted || e.Kind == history.Extended
		switch {
		case h.tracker.cluster.History.Text(e.Owner) != owner:
		case isGrant && lease == nil:
			lease = e
			if h.client.Local() < event.Deadline(lease) || !h.isMajority(len(setAgain)) {
				return false
			}
		case !event.ChangesKey(e), e.Op != redlock.OpAcquire:
		case lease == nil:
			lastSet = cmp.Or(lastSet, e)
			setAgain[e.Node] = true
		default:
			firstSet = e
		}
	}
	return firstSet != nil && h.scriptOf(firstSet) == h.scriptOf(lastSet)
}

// scriptOf returns the hash of the script in which a server has executed a command, or "".
func (h *Holder) scriptOf(executed *history.Event) string {
	if call := h.tracker.cluster.History.CallOf(executed); call != nil {
		return call.Script
	}
	return ""
}
