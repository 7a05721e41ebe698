package belief

import (
	"cmp"
	"iter"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/run/cluster"
)

// Process.Holds is given only a key and a deadline, but the verdict must know which lock the caller means. This file finds that
// in the history. Take a process that locks on three servers:
//
//	0s     it sends SET k "x" to A, B and C. Only A answers in time, so it gives up
//	0.2s   it sends SET k "y". A and B grant that, and it calls Holds
//	0.21s  the old SET k "x" reaches C
//
// The owner value is "y", which is on the most servers, although "x" was set last. If the process calls Holds again at 5s with
// the same value, that is an extension, unless the lease has run out and the process has acquired the key anew.

// A keyHistory is what one process has done with one key.
type keyHistory struct {
	events  iter.Seq[*history.Event] // the newest first
	cluster *cluster.Cluster         // for its servers' clocks, and for the texts that events refer to
}

func (h *Holder) historyOf(key string) keyHistory {
	return keyHistory{h.eventsOn(key), h.tracker.cluster}
}

// OwnerOf returns the owner value of the lock that the process has on a key at a true time, or "".
func (h *Holder) OwnerOf(key string, at int64) string {
	if !h.recordOf(key).hasRequests {
		return ""
	}
	k := h.historyOf(key)
	owner := k.ownerOnMostServers(at)
	if owner == 0 {
		owner = k.lastOwnerSet()
	}
	value := k.cluster.History.Text(owner)
	if held := h.ClaimOn(key); held != nil && event.IsPlaceholder(value) && !k.isCreatedAgain() {
		return held.Owner
	}
	return value
}

// IsAcquiredAgain reports whether the process's lease has run out, and it has since acquired a majority with the same owner value.
func (h *Holder) IsAcquiredAgain(key, owner string) bool {
	if event.IsPlaceholder(owner) {
		return h.historyOf(key).isCreatedAgain()
	}
	return h.historyOf(key).isSetAgain(owner, h.client.Local())
}

// ownerOnMostServers returns the value of the process that is unexpired on the most servers at a true time, or 0. A server that
// has crashed still counts, because its reply may be part of the quorum.
func (k keyHistory) ownerOnMostServers(at int64) (most history.Text) {
	servers, isSeen := map[history.Text]int{}, map[int16]bool{}
	for e := range k.events {
		if !event.ChangesKey(e) || e.Owner == 0 || isSeen[e.Node] {
			continue
		}
		isSeen[e.Node] = true
		millisecond := k.cluster.Servers[e.Node].Wall.At(at) / int64(time.Millisecond)
		if event.KeepsKey(e) && millisecond <= event.Expiry(e) {
			servers[e.Owner]++
		}
		if servers[e.Owner] > servers[most] {
			most = e.Owner
		}
		if k.isMajority(servers[most]) {
			break
		}
	}
	return most
}

// lastOwnerSet returns the value with which the process has set the key last, or 0. If the process has used its Transport, the
// servers' events are not among its own, so its last attempt counts.
func (k keyHistory) lastOwnerSet() (asked history.Text) {
	for e := range k.events {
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

// isCreatedAgain reports whether the process has created the key on a majority since its last grant or extension. For a lock
// in a hash, only that tells a new lease from an extension: each server has its own placeholder instead of an owner value.
func (k keyHistory) isCreatedAgain() bool {
	created := map[int16]bool{}
	for e := range k.events {
		if beginsLease(e) {
			break
		}
		if event.ChangesKey(e) && lockop.Acquires(e.Op) {
			created[e.Node] = true
		}
	}
	return k.isMajority(len(created))
}

// isSetAgain reports whether the last lease with an owner value has run out by now, on the client's clock, and a majority has
// set that value since. The process must have used the command of its first acquire, because an extension that restores lost
// keys is no acquire.
func (k keyHistory) isSetAgain(owner string, now int64) bool {
	var lease, firstAcquire, lastAcquire *history.Event
	setAgain := map[int16]bool{}
	for e := range k.events {
		isAcquire := event.ChangesKey(e) && e.Op == redlock.OpAcquire
		switch {
		case k.cluster.History.Text(e.Owner) != owner:
		case lease == nil && beginsLease(e):
			lease = e
			if now < event.Deadline(lease) || !k.isMajority(len(setAgain)) {
				return false
			}
		case isAcquire && lease == nil: // after the last lease
			lastAcquire = cmp.Or(lastAcquire, e)
			setAgain[e.Node] = true
		case isAcquire:
			firstAcquire = e
		}
	}
	return firstAcquire != nil && k.scriptOf(firstAcquire) == k.scriptOf(lastAcquire)
}

func beginsLease(e *history.Event) bool {
	return e.Kind == history.Granted || e.Kind == history.Extended
}

func (k keyHistory) isMajority(servers int) bool { return 2*servers > len(k.cluster.Scenario.Nodes) }

// scriptOf returns the hash of the script in which a server has executed a command, or "".
func (k keyHistory) scriptOf(executed *history.Event) string {
	if call := k.cluster.History.CallOf(executed); call != nil {
		return call.Script
	}
	return ""
}
