// Package runner starts runs. It gives a world the parts that package world knows only as interfaces.
package runner

import (
	"driftlock/sim/internal/driver/coroutine"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/inject"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/scenario"
)

// New returns a Runner whose code runs on coroutines, unless an option names another driver. Close it when you don't need
// it any more.
func New(opts ...world.Option) *world.Runner {
	return world.NewRunner(coroutine.NewDriver, inject.New, opts...)
}

// Run runs one scenario. See [world.Runner.Run].
func Run(sc scenario.Scenario, opts ...world.Option) (*history.History, error) {
	r := New(opts...)
	defer r.Close()
	return r.Run(sc)
}
