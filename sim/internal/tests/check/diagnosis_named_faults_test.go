package check_test

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/network"
)

// needsTwoLateCalls fails only if one request and another call's reply arrive late. No single fault does that, even if it is repeated.
func needsTwoLateCalls(p *sim.Process) {
	call := func(request string) (there, back time.Duration) {
		sent := p.TrueTime()
		served, _ := sim.Call(p.Context(), p, "A", request, func(time.Time) (time.Duration, error) { return p.TrueTime(), nil })
		return served - sent, p.TrueTime() - served
	}
	there, _ := call("Reserve")
	call("Browse")
	_, back := call("Pay")
	p.Assert("at most one message is late", min(there, back) < 2*time.Second, "both are")
}

func TestCauseNamesEachLateCall(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Network.Request = network.Path{SlowPPM: 1_000_000, SlowBy: 3 * second}
	sc.Network.Reply = sc.Network.Request
	work := first(needsTwoLateCalls)
	found := newJudge(t, work).Try(sc, judge.How{})
	diagnose(t, newSearch(t, sim.Service(), work), found).fails(t,
		`Cause: c1's Reserve at .* arrived \S+ late and the reply to c1's Pay at .* arrived \S+ late`, "!some messages", "!'s Browse")
}
