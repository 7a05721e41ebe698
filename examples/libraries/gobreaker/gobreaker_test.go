// Package gobreaker shows a bug of docs/reference/real-bugs.md. It needs a newer redsync than examples/realbugs has.
package gobreaker

import (
	"testing"

	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/simtest"

	"github.com/sony/gobreaker/v2"
)

// callInAnyOrder checks only that no call panics.
func callInAnyOrder(p *sim.Process) {
	store := gobreaker.NewRedisStore("A:6379")
	p.Cleanup(store.Close)
	var breaker *gobreaker.DistributedCircuitBreaker[int]
	simtest.Repeat(p, map[string]func(){
		"New": func() {
			breaker, _ = gobreaker.NewDistributedCircuitBreaker[int](store, gobreaker.Settings{Name: "api"})
		},
		"State": func() {
			if breaker != nil {
				breaker.State()
			}
		},
		"Execute": func() {
			if breaker != nil {
				breaker.Execute(func() (int, error) { return 1, nil })
			}
		},
	})
}

func TestNewPanics(t *testing.T) {
	simtest.RequireMachines(t)
	child.Fails(t, func() { simtest.Check(t, sim.Service().Durable(), callInAnyOrder) }, "nil pointer", "distributed_gobreaker.go")
}
