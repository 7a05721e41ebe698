// Package gobreaker shows a bug of docs/reference/benchmarks.md. It needs a newer redsync than examples/realbugs has.
package gobreaker

import (
	"os"
	"testing"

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

// To see the report: FAIL=1 go tool replay test -run 'TestNewPanics$' -rapid.seed=1 -rapid.nofailfile
func TestNewPanics(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	simtest.RequireMachines(t)
	simtest.Check(t, sim.Service().Durable(), callInAnyOrder)
}
