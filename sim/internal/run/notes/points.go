package notes

import (
	"slices"

	"driftlock/sim/internal/goruntime/callsite"
)

// A Visit is one arrival of a client's code at a Point. Its times are true time.
type Visit struct {
	callsite.Point
	Client int
	At     int64

	// From then on, it is the client's nth visit of that function with that call.
	From int64
	Nth  int
}

// MaxVisits is how many visits of one point the notes keep.
const MaxVisits = 8

// AddContended notes a visit at which another goroutine of the machine could have overtaken the visitor.
func (n *Notes) AddContended(v Visit) {
	if n.visits == nil {
		n.visits = map[callsite.Point]int{}
	}
	n.visits[v.Point]++
	if n.visits[v.Point] <= MaxVisits {
		n.Contended = append(n.Contended, v)
	}
}

// AddInjected notes where an aimed fault has hit the code, once for each function.
func (n *Notes) AddInjected(aimed int, v Visit) {
	if n == nil || slices.ContainsFunc(n.Injected[aimed], func(other Visit) bool { return other.Function == v.Function }) {
		return
	}
	if n.Injected == nil {
		n.Injected = map[int][]Visit{}
	}
	n.Injected[aimed] = append(n.Injected[aimed], v)
}
