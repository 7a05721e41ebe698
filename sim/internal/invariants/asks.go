package invariants

import (
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// askLists sorts Checker.asks by client, so that the search for the lock of a write does not read the whole run.
type askLists struct {
	clients     []clientAsks
	hasAsked    map[event.Process]bool
	isContended map[history.Text]bool // by key
	length      int                   // how many of Checker.asks have been sorted
}

// clientAsks are the requests for a lock that a client has made before a write, in order.
type clientAsks struct {
	all       []*history.Event
	contended []*history.Event // the requests for keys that other clients want too
	hasOwn    bool             // the process that writes has made some request
}

func newAskLists(c *Checker) *askLists {
	return &askLists{
		clients: make([]clientAsks, len(c.clients)), hasAsked: map[event.Process]bool{}, isContended: contendedKeys(c),
	}
}

// before returns the requests of a write's client. Call it for the writes in their order.
func (x *askLists) before(c *Checker, w *write) clientAsks {
	bySections := len(c.Leases) > 0 && c.Leases[0].grant.Kind == history.Entered
	for _, a := range c.asks[x.length:w.asks] {
		if a.Client < 0 || (a.Kind == history.Entered) != bySections {
			continue
		}
		x.hasAsked[event.ProcessOf(a)] = true
		of := &x.clients[a.Client]
		of.all = appendAsk(of.all, a)
		if x.isContended[a.Key] {
			of.contended = appendAsk(of.contended, a)
		}
	}
	x.length = w.asks
	asks := x.clients[w.Client]
	asks.hasOwn = x.hasAsked[event.ProcessOf(w.Event)]
	return asks
}

// appendAsk appends a request, unless it repeats the last one.
func appendAsk(asks []*history.Event, a *history.Event) []*history.Event {
	if len(asks) > 0 {
		if last := asks[len(asks)-1]; last.Key == a.Key && event.ProcessOf(last) == event.ProcessOf(a) {
			return asks
		}
	}
	return append(asks, a)
}

// contendedKeys returns the keys that more than one client has asked for.
func contendedKeys(c *Checker) map[history.Text]bool {
	contended, last := map[history.Text]bool{}, map[history.Text]int16{}
	for _, a := range c.asks {
		if client, asked := last[a.Key]; asked && client != a.Client {
			contended[a.Key] = true
		}
		last[a.Key] = a.Client
	}
	return contended
}
