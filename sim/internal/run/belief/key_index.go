package belief

import (
	"iter"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// A keyIndex has what each process has done with each key, as of some event. A long run calls Holds thousands of times,
// so a search of the history for each call would take quadratic time.
type keyIndex struct {
	records map[keyOfProcess]*keyRecord
	events  int
}

type keyOfProcess struct {
	event.Process
	key string
}

// A keyRecord is what one process has done with one key.
type keyRecord struct {
	events      []int           // the positions in the history of its attempts, changes of the key, grants and extensions
	hasRequests bool            // some of those events are attempts or changes
	granted     map[string]bool // the owner values with which it got the lock, and has neither released nor lost it
}

func (x *keyIndex) catchUp(h *history.History) {
	for ; x.events < h.Len(); x.events++ {
		e := &h.All[x.events]
		record := func() *keyRecord { return x.record(event.ProcessOf(e), h.Text(e.Key)) }
		switch {
		case e.Kind == history.Asked, event.ChangesKey(e):
			r := record()
			r.events, r.hasRequests = append(r.events, x.events), true
		case e.Kind == history.Granted:
			r := record()
			r.events = append(r.events, x.events)
			r.granted[h.Text(e.Owner)] = true
		case e.Kind == history.Extended:
			r := record()
			r.events = append(r.events, x.events)
		case e.Kind == history.Releasing, e.Kind == history.Lost:
			delete(record().granted, h.Text(e.Owner))
		}
	}
}

// record returns the record of a process and a key, which it adds if there is none.
func (x *keyIndex) record(p event.Process, key string) *keyRecord {
	if x.records == nil {
		x.records = map[keyOfProcess]*keyRecord{}
	}
	r := x.records[keyOfProcess{p, key}]
	if r == nil {
		r = &keyRecord{granted: map[string]bool{}}
		x.records[keyOfProcess{p, key}] = r
	}
	return r
}

// recordOf returns what the process has done with a key so far.
func (h *Holder) recordOf(key string) *keyRecord {
	h.tracker.mu.Lock() // after the end of a run, processes no longer take turns
	defer h.tracker.mu.Unlock()
	h.tracker.keys.catchUp(&h.tracker.cluster.History)
	return h.tracker.keys.record(h.id, key)
}

// HasGrant reports whether the process has got a lock with an owner value, and has neither released nor lost it.
func (h *Holder) HasGrant(key, owner string) bool { return h.recordOf(key).granted[owner] }

// eventsOn yields the events of the process's record of a key, the newest first.
func (h *Holder) eventsOn(key string) iter.Seq[*history.Event] {
	return func(yield func(*history.Event) bool) {
		for _, i := range slices.Backward(h.recordOf(key).events) {
			if !yield(&h.tracker.cluster.History.All[i]) {
				return
			}
		}
	}
}
