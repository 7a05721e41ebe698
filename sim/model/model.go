// Package model checks what users read from a service against what they have written, although a call that fails may still
// take effect.
//
//	text := model.Variable[string](p, "profile", id)
//
//	// An action that writes:
//	model.Do(p, func() model.Outcome { return put(id, "new") }, text.Becomes("new"))
//
//	// An action that reads:
//	var got string
//	call := model.Do(p, func() (outcome model.Outcome) {
//		got, outcome = get(id)
//		return outcome
//	})
//	text.Saw(call, got)
//
// A call may see the value of any write that had begun when the call ended, unless a later write was done before the call began.
// So each variable is a regular register. That is weaker than linearizability, which a correct cache lacks. To require that,
// see examples/linearizable. For a cache that may be stale for a while, see [Var.StaleFor].
package model

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/invariants/staleness"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
)

// An Outcome is what a caller knows about its call.
type Outcome uint8

const (
	// Unknown is a timeout, a broken connection, or an error of the server. The call may take effect at any later time.
	Unknown Outcome = iota

	// Done is a call that has taken effect.
	Done

	// Refused is a call that has had no effect and never will: the service has said no, or the dial has failed. A refusal after
	// a hidden retry, such as go-redis makes by default, is Unknown.
	Refused
)

// A Call is one that has returned.
type Call struct {
	Outcome Outcome

	p            *sim.Process
	began, ended int
	span         staleness.Span // the same in true time
}

// A Change is what a call does to a variable if it takes effect. See [Var.Becomes].
type Change struct {
	begin     func(*Call)
	isVisible bool // a read can tell its value from the initial one
}

// Do makes a call, which makes the changes if it takes effect.
func Do(p *sim.Process, call func() Outcome, changes ...Change) *Call {
	m := modelOf(p)
	c := &Call{p: p, ended: never}
	c.span.From = clock.Duration(p.TrueTime())
	m.locked(func() {
		c.began = m.tick()
		m.calls = append(m.calls, c)
		for _, change := range changes {
			change.begin(c)
		}
	})
	outcome := call()
	now := clock.Duration(p.TrueTime())
	m.locked(func() { c.Outcome, c.ended, c.span.To = outcome, m.tick(), now })
	use := notes.ModelUse{Calls: 1}
	switch outcome {
	case Unknown:
		use.Unknown = 1
	case Refused:
		use.Refused = 1
	}
	if slices.ContainsFunc(changes, func(change Change) bool { return change.isVisible }) {
		use.Writes = 1
	}
	c.count(use)
	return c
}

// count adds to what a pass says about its model.
func (c *Call) count(use notes.ModelUse) {
	scheduler.Aside(func() { (*world.Process)(c.p).NoteModelUse(use) })
}

// never is the end of a call that has not returned.
const never = math.MaxInt

// settled returns when the effect of a call was certain, which may be never.
func (c *Call) settled() int {
	if c.Outcome != Done {
		return never
	}
	return c.ended
}

// A model orders the starts and ends of all calls of a run.
type model struct {
	mu    sync.Mutex
	ticks int
	calls []*Call // in the order of their starts
}

func modelOf(p *sim.Process) *model {
	return sim.Shared(p, "package model", func() *model { return new(model) })
}

func (m *model) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *model) tick() int {
	m.ticks++
	return m.ticks
}

// A Var is one value that the service keeps, such as the state of an order.
type Var[T comparable] struct {
	model    *model
	name     string
	writes   *[]write[T] // in the order of their starts; the results of StaleFor share them
	staleFor clock.Duration
}

type write[T comparable] struct {
	*Call
	value T
}

// Variable returns the variable with a name, which all processes of the run share. The parts of the name are printed with spaces
// between them. It begins with the zero value.
func Variable[T comparable](p *sim.Process, name ...any) *Var[T] {
	m, whole := modelOf(p), strings.TrimSpace(fmt.Sprintln(name...))
	return sim.Shared(p, "the variable "+whole, func() *Var[T] {
		return &Var[T]{model: m, name: whole, writes: &[]write[T]{{Call: &Call{Outcome: Done}}}}
	})
}

// Becomes is the change that gives the variable a value, for [Do].
func (v *Var[T]) Becomes(value T) Change {
	return Change{func(c *Call) { *v.writes = append(*v.writes, write[T]{c, value}) }, isWritten(value)}
}

// Possible returns the values that the variable may have had during a call, the oldest first. The call's own change is not among
// them, so they are also the values that it may have replaced.
func (v *Var[T]) Possible(c *Call) (values []T) {
	values = v.possible(c)
	v.countRead(c, slices.ContainsFunc(values, isWritten))
	return values
}

// isWritten reports whether a value differs from the one with which a variable begins.
func isWritten[T comparable](value T) bool {
	var zero T
	return value != zero
}

func (v *Var[T]) countRead(c *Call, seesWrite bool) {
	use := notes.ModelUse{Judged: 1, StaleFor: v.staleFor}
	if seesWrite {
		use.Seen = 1
	}
	c.count(use)
}

func (v *Var[T]) possible(c *Call) (values []T) {
	mayBeHidden := v.hiddenFrom(c)
	replacedBy := 0 // the latest start of a write that the call must see, unless it sees a later one
	v.model.locked(func() {
		for _, w := range slices.Backward(*v.writes) {
			if w.settled() < c.began && !mayBeHidden(w.Call) {
				replacedBy = w.began
				break
			}
		}
		for _, w := range *v.writes {
			mayBeSeen := w.Call != c && w.Outcome != Refused && w.began < c.ended && w.settled() >= replacedBy
			if mayBeSeen && !slices.Contains(values, w.value) {
				values = append(values, w.value)
			}
		}
	})
	if v.staleFor > 0 && replacedBy > 0 {
		c.count(notes.ModelUse{Expired: 1})
	}
	return values
}

// Saw fails the run if a call is Done, and the variable cannot have had the value that it has shown.
func (v *Var[T]) Saw(c *Call, value T) {
	if c.Outcome != Done {
		return
	}
	v.countRead(c, isWritten(value))
	if possible := v.possible(c); !slices.Contains(possible, value) {
		texts := make([]string, len(possible))
		for i, other := range possible {
			texts[i] = fmt.Sprintf("%#v", other)
		}
		c.p.Fatalf("%s was %#v, but could only be %s", v.name, value, strings.Join(texts, " or "))
	}
}
