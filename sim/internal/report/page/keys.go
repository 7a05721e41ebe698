package page

import (
	"slices"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
)

// A storedKey is the lifetime of a key on a server.
type storedKey struct {
	span
	Lane   int    `json:"lane"`
	Key    string `json:"key"`
	Holder int    `json:"holder"` // noLane if it was part of no lease
	Ends   string `json:"ends"`

	IsPromise bool `json:"promise,omitzero"` // of a voter, and not a key
}

func (b *builder) addKeys() {
	holders := map[string]string{}
	for _, l := range slices.Backward(b.v.Leases) {
		holders[l.Owner] = l.Client
	}
	setters := b.setters()
	kept := excerpt(b, "key lifetimes", b.v.KeyLifetimes, b.events/4, func(k *invariants.KeyLifetime) int64 {
		return b.subject.distance(k.Owner, span{k.From, k.To})
	})
	for _, k := range kept {
		ends := k.Ends.String()
		_, overwritten := event.Removal(b.h, event.Value{Node: k.Node, Key: k.Key, Owner: k.Owner, From: k.From, To: k.To})
		if overwritten && k.Ends == invariants.Deleted {
			ends = "overwritten"
		}
		if k.To > b.End {
			ends = "still there"
		}
		holder := b.laneOf(holders[k.Owner])
		if setter, ok := setters[setting{k.Node, k.From, k.Key}]; ok && b.holdsByKey(setter, k) {
			holder = setter
		}
		b.Keys = append(b.Keys, storedKey{
			span:   b.within(k.From, k.To),
			Lane:   b.laneOf(b.h.Scenario.Place(k.Node)),
			Key:    clip(k.Key),
			Holder: holder,
			Ends:   ends,
		})
	}
}

// addPromises draws each promise as a key in the lane of its voter.
func (b *builder) addPromises() {
	distance := func(p *invariants.Promise) int64 { return span{p.From, p.To}.distance(b.At) }
	for _, p := range excerpt(b, "promises", b.v.Promises, b.events/4, distance) {
		k := storedKey{
			span: b.within(p.From, p.To), Lane: b.laneOf(b.h.Scenario.Place(p.Node)), Key: clip(p.Key), Holder: b.laneOf(p.Owner),
			Ends: p.Ends.String(), IsPromise: true,
		}
		if p.To > b.End {
			k.Ends = "still there"
		}
		if p.From < p.To {
			b.Keys = append(b.Keys, k)
		}
	}
}

// A setting is where and when a key was set.
type setting struct {
	node int
	at   int64
	key  string
}

// setters returns the lane of the client that set each key.
func (b *builder) setters() map[setting]int {
	lanes := map[setting]int{}
	for i := range b.h.All {
		e := &b.h.All[i]
		if e.Kind == history.Executed && e.Status == redlock.Done && e.Client >= 0 && lockop.Acquires(e.Op) {
			lanes[setting{int(e.Node), e.At, b.h.Text(e.Key)}] = int(e.Client)
		}
	}
	return lanes
}

// holdsByKey reports whether a client has an inferred lease while a key exists. Such a lease goes on if the client
// sets the key again with another value, so its owner value does not identify all its keys.
func (b *builder) holdsByKey(lane int, k invariants.KeyLifetime) bool {
	key := clip(k.Key)
	return slices.ContainsFunc(b.Leases, func(l lease) bool {
		return l.Inferred && l.Lane == lane && l.From < k.To && k.From <= l.To && l.Key == key
	})
}
