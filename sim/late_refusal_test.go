package sim

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// TestLateRefusalBlamesNoLaterExtend: a refusal arrives after its extend has returned. The next extend asks no
// server, because its context has ended, so it can't know of the loss.
func TestLateRefusalBlamesNoLaterExtend(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 1)
	sc.Network.Reply.Delay = network.Delay{Min: 20e6}
	sc.Faults = []scenario.Fault{{Kind: "evict", On: "A", At: 500e6, Key: "k"}}
	v, err := Test(sc, Do(func(p *Process) {
		lock := p.Lock()
		token, _ := lock.Acquire(p.Context(), "k", 10*time.Second)
		p.Sleep(time.Second)
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 10*time.Millisecond)
		defer cancel()
		for range 2 {
			if err := lock.TryExtend(ctx, "k", token, 10*time.Second); err == nil || !token.Valid() {
				t.Errorf("the extend was not cut short: %v", err)
			}
			p.Sleep(time.Second)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	for _, bug := range v.Bugs() {
		t.Error(bug.Text)
	}
}
