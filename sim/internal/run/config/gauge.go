package config

import (
	"sync/atomic"

	"driftlock/sim/internal/goruntime/callsite"
)

// A Gauge shows a run on machines to a goroutine outside it. It changes nothing in the run.
type Gauge struct {
	// WantsBusiest asks the scheduler to name its busiest goroutine, which takes a dump of all stacks.
	WantsBusiest atomic.Bool

	// Run is the run in flight, or nil.
	Run atomic.Pointer[Running]

	busiest atomic.Pointer[callsite.Loop] // of the last run
}

// Running is a run in flight. Any goroutine may call its methods.
type Running interface {
	Now() int64              // the true time
	Busiest() *callsite.Loop // the goroutine that has woken most often, or nil
}

// Now returns the true time of the run in flight, or 0.
func (g *Gauge) Now() int64 {
	if run := g.Run.Load(); run != nil {
		return (*run).Now()
	}
	return 0
}

// Busiest returns the busiest goroutine of the last run or else of the run in flight, or nil.
func (g *Gauge) Busiest() *callsite.Loop {
	last := g.busiest.Load()
	if run := g.Run.Load(); run != nil && last == nil {
		return (*run).Busiest()
	}
	return last
}

// EndRun lets go of the run, and keeps its busiest goroutine.
func (g *Gauge) EndRun() {
	if run := g.Run.Swap(nil); run != nil {
		g.busiest.Store((*run).Busiest())
	}
}
