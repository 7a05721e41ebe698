package race

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// An object is a key, a table or a resource, or all that a server has.
type object struct {
	server int // its place in the scenario, or one of the constants below
	name   string
}

const (
	anyReplica = -1 - iota // a load balancer may take a request to any client
	locks                  // those that the simulator knows
	resources              // and sections
)

func (o object) overlaps(other object) bool {
	return o.server == other.server && (o.name == other.name || o.name == callinfo.Everything || other.name == callinfo.Everything)
}

// A use is a read of an object, or what may be a write.
type use struct {
	object
	writes bool
}

// A Footprint has the uses of some calls.
type Footprint []use

// FootprintOf returns that of the message which has the nth call. A pipeline is one message. A call whose objects are not
// known, such as a request to a host, writes everything on its server.
func FootprintOf(h *history.History, n int) (f Footprint) {
	c := &h.Calls[n]
	switch {
	case event.IsLocal(c.Name) && !c.ToPeer:
		return Footprint{{object{resources, c.Key}, c.Name != scenario.CallRead}}
	case !event.IsMessage(c):
		return Footprint{{object{locks, c.Key}, true}}
	case c.ToPeer && !event.Callee(h, c).Host:
		return Footprint{{object{anyReplica, callinfo.Everything}, true}}
	}
	server, isKnown := int(h.Event(c.Step).Node), false
	for _, part := range messageOf(h, n) {
		isKnown = isKnown || part.Access.IsKnown
		f = f.with(server, part.Access.Reads, false).with(server, part.Access.Writes, true)
	}
	if !isKnown {
		return Footprint{{object{server, callinfo.Everything}, true}}
	}
	return f
}

// messageOf returns the calls that were sent together with the nth.
func messageOf(h *history.History, n int) []history.Call {
	from, to := n, n+1
	for from > 0 && areOneMessage(&h.Calls[from-1], &h.Calls[n]) {
		from--
	}
	for to < len(h.Calls) && areOneMessage(&h.Calls[to], &h.Calls[n]) {
		to++
	}
	return h.Calls[from:to]
}

func areOneMessage(a, b *history.Call) bool {
	return a.Step == b.Step && a.IsCommand() && b.IsCommand()
}

func (f Footprint) with(server int, names callinfo.Tables, writes bool) Footprint {
	for _, name := range names.Names() {
		f = append(f, use{object{server, name}, writes})
	}
	return f
}

// Conflicts reports whether the order of two footprints can matter: they use one object, and one of them writes it.
func (f Footprint) Conflicts(other Footprint) bool {
	return f.meets(other, func(a, b use) bool { return a.writes || b.writes })
}

// overwrites reports whether both write one object.
func (f Footprint) overwrites(other Footprint) bool {
	return f.meets(other, func(a, b use) bool { return a.writes && b.writes })
}

func (f Footprint) meets(other Footprint, how func(a, b use) bool) bool {
	return slices.ContainsFunc(f, func(a use) bool {
		return slices.ContainsFunc(other, func(b use) bool { return a.overlaps(b.object) && how(a, b) })
	})
}

// Writes reports whether the calls may change anything.
func (f Footprint) Writes() bool { return slices.ContainsFunc(f, func(u use) bool { return u.writes }) }

// asWrites returns the footprint of a call that has only read this time, and may write another time.
func (f Footprint) asWrites() Footprint {
	f = slices.Clone(f)
	for i := range f {
		f[i].writes = true
	}
	return f
}

// isToReplica reports whether it is that of a request to a client. The calls that the client makes for it say more.
func (f Footprint) isToReplica() bool { return len(f) == 1 && f[0].server == anyReplica }
