package event

import (
	"cmp"
	"slices"
	"strings"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
)

// BeginsOverwrite reports whether the event of a step deletes a key only because the same message gives it a new value.
// That is how a server records a SET of a key that may be a lock.
func BeginsOverwrite(h *history.History, step int) bool {
	if step < 1 || step >= h.Len() {
		return false
	}
	e, next := &h.All[step-1], &h.All[step]
	deletes := IsCommand(e) && lockop.EffectOf(e.Op, true) == lockop.Deletes
	sets := IsCommand(next) && next.Op == lockop.OpAcquireForever
	isSameMessage := next.At == e.At && next.Client == e.Client && next.Node == e.Node
	return deletes && sets && isSameMessage && next.Key == e.Key
}

// PlaceholderPrefix begins the value that a server stores for a key that is no string, such as a hash.
const PlaceholderPrefix = "‹simulated "

// IsPlaceholder reports whether an owner value stands for a key that is no string.
func IsPlaceholder(owner string) bool { return strings.HasPrefix(owner, PlaceholderPrefix) }

// A Value is what a key has held on a server, and from when to when.
type Value struct {
	Node       int
	Key, Owner string
	From, To   int64
}

// Removal returns the step at which a request has deleted or overwritten a value, or 0.
func Removal(h *history.History, v Value) (step int, overwritten bool) {
	i, _ := slices.BinarySearchFunc(h.All, v.To, func(e history.Event, at int64) int { return cmp.Compare(e.At, at) })
	isSet := v.From < v.To
	for ; i < len(h.All) && h.All[i].At == v.To; i++ {
		e := &h.All[i]
		if e.Kind != history.Executed || e.Status != redlock.Done || int(e.Node) != v.Node || h.Text(e.Key) != v.Key {
			continue
		}
		switch effect := lockop.EffectOf(e.Op, true); {
		case !isSet:
			isSet = effect == lockop.Sets && h.Text(e.Owner) == v.Owner
		case effect == lockop.Sets:
			return i + 1, true
		case effect == lockop.Deletes:
			return i + 1, BeginsOverwrite(h, i+1)
		}
	}
	return 0, false
}
