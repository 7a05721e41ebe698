// Package event reads the events and calls of a history.
//
// A history.Event is a flat record, whose fields Value, Nth and Proc mean something else for each kind. Only this
// package decodes them, which a test checks. A function that returns a field panics for a kind that lacks it. One that
// answers a question with a bool takes any event.
package event

import (
	"fmt"
	"time"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// kinds is a set of kinds of event.
type kinds uint64

func (set kinds) has(e *history.Event) bool { return set>>e.Kind&1 == 1 }

// must returns e, which must be of one of the kinds.
func (set kinds) must(e *history.Event) *history.Event {
	if !set.has(e) {
		panic(wrongKind(e.Kind))
	}
	return e
}

type wrongKind history.EventKind

func (k wrongKind) Error() string {
	return fmt.Sprintf("sim: an event %q has no such field", history.EventKind(k))
}

// A Process names a process in a run. Events of a client's connections and timers have a Process of their own.
type Process struct {
	Client int16
	Number int16 // on its client, from 0; -1: a connection or a timer
}

// ProcessOf returns the process that an event belongs to.
func ProcessOf(e *history.Event) Process { return Process{e.Client, e.Proc} }

// IsRestart reports whether a program starts again with the event.
func IsRestart(e *history.Event) bool { return e.Kind == history.Started && e.Value == 1 }

// IsExit reports whether a program ends by itself with the event.
func IsExit(e *history.Event) bool { return e.Kind == history.Ended && e.Value == 1 }

// EndsProgram reports whether a client's program exits, is killed or crashes with the event.
func EndsProgram(sc *scenario.Scenario, e *history.Event) bool {
	if e.Kind == history.Faulted {
		return e.Client >= 0 && Fault(sc, e).Kind == fault.Crash
	}
	return IsExit(e) || e.Kind == history.Killed
}

const faults kinds = 1<<history.Faulted | 1<<history.Healed

// Fault returns the fault that begins or ends with an event, or nil if the scenario lacks it.
func Fault(sc *scenario.Scenario, e *history.Event) *scenario.Fault {
	if i := faults.must(e).Value; 0 <= i && i < int64(len(sc.Faults)) {
		return &sc.Faults[i]
	}
	return nil
}

// Sleep returns for how long a process sleeps, on its own clock.
func Sleep(e *history.Event) time.Duration {
	return time.Duration(kinds(1 << history.Slept).must(e).Value)
}

// Tick returns the number of the tick at which a scheduled job was due.
func Tick(e *history.Event) int64 { return kinds(1 << history.Due).must(e).Value }
