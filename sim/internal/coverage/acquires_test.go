package coverage

import (
	"context"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

func TestNoGrantNamesTheNodeTimeout(t *testing.T) {
	slow, down := scenario.Plain(1, 3), scenario.Plain(1, 3)
	slow.Network.Rules = []network.Rule{{From: "c1", Late: clock.Duration(60 * time.Millisecond)}}
	down.Crash("A", 0, 0)
	down.Crash("B", 0, 0)
	code := works(time.Second, redlock.WithNodeTimeout(50*time.Millisecond), redlock.WithRetry(redlock.NoRetry()))
	for want, sc := range map[string]scenario.Scenario{"exceed the node timeout of 50ms": slow, "One of the errors": down} {
		var covered Coverage
		addRun(t, &covered, Test{IsFixed: true}, sc, code)
		if got := covered.Inconclusive(CodeIsCorrect); got == nil || !strings.Contains(got.Advice, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

// The mark of the tick outlasts the run, but the job is done.
func TestJobOfATickIsNotCutShort(t *testing.T) {
	var covered Coverage
	addRun(t, &covered, Test{}, scenario.Plain(1, 1), func(p *world.Process) {
		_, _ = redlock.OncePerTick(p.Context(), p.Lock(), "digest", time.Hour, func(context.Context, redlock.Token) error {
			return p.Sleep(time.Second)
		})
		_ = p.Sleep(time.Hour) // until the next tick
	})
	if covered.Grants != 2 || covered.CutShort != 0 {
		t.Errorf("%d grants, and %d runs were cut short", covered.Grants, covered.CutShort)
	}
}
