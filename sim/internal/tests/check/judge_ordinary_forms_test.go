package check_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// threeServers has one client, whose messages take 10 ms.
func threeServers(faults ...scenario.Fault) scenario.Scenario {
	sc := scenario.Plain(1, 3)
	sc.Network.Request.Delay.Min, sc.Network.Reply.Delay.Min, sc.Faults = second/100, second/100, faults
	return sc
}

// Taking the lock away from a client without rivals shows nothing.
func TestSingleClientHasNoControl(t *testing.T) {
	t.Parallel()
	j, two, one := newJudge(t, takesOwnLock), service(), service()
	one.Clients = one.Clients[:1]
	if ofOne, ofTwo := search.HasControl(j, &one), search.HasControl(j, &two); ofOne || !ofTwo {
		t.Errorf("one client has a control: %v; two have one: %v", ofOne, ofTwo)
	}
}

func TestParentMayReturnDuringAnAcquire(t *testing.T) {
	t.Parallel()
	o := newJudge(t, func(p *sim.Process) {
		lock := p.Lock()
		p.Go(func(child *sim.Process) {
			redlock.Do(child.Context(), lock, "leader", 3*time.Second, func(ctx context.Context, _ redlock.Token) error {
				return clock.Sleep(ctx, child.Clock(), 5*time.Second)
			})
		})
		p.Sleep(5 * time.Millisecond)
	}).Try(threeServers(), judge.How{})
	if o.Failed() || len(o.Verdict.Leases) == 0 {
		t.Errorf("the run has %d leases, and the violations %v", len(o.Verdict.Leases), o.Verdict.Violations)
	}
}

func TestGrantNamesTheServersThatHaveLostItsKey(t *testing.T) {
	t.Parallel()
	jump := func(on string) scenario.Fault {
		return scenario.Fault{Kind: fault.Step, On: on, At: second * 15 / 1000, By: minute} // while the replies are on their way
	}
	o := newJudge(t, takesOwnLock).Try(threeServers(jump("B"), jump("C")), judge.How{})
	lease := o.Verdict.Leases[0]
	blocks := func(yield func(*invariants.KeyLifetime) bool) {
		for i := 0; i < len(o.Verdict.KeyLifetimes) && yield(&o.Verdict.KeyLifetimes[i]); i++ {
		}
	}
	got := invariants.Keepers(&o.Scenario, blocks, o.Verdict.KeyLifetimes[0].Owner, lease.Key, lease.Granted)
	if want := "A, B and C (B and C had lost the key by then)"; got != want {
		t.Errorf("the lock is from %s, want %s", got, want)
	}
}

// A client of go-redis holds a mutex while it connects, and a check may use the client of a program that has crashed then.
func TestCheckMayWaitForTheMutexOfACrashedProgram(t *testing.T) {
	onMachines(t)
	o := newJudge(t, func(p *sim.Process) {
		var connecting sync.Mutex
		p.Eventually("it is stored", func() error {
			connecting.Lock()
			defer connecting.Unlock()
			return nil
		})
		connecting.Lock()
		time.Sleep(2 * time.Second)
		connecting.Unlock()
	}).Try(service(scenario.Fault{Kind: fault.Crash, On: "c2", At: second}), judge.How{})
	if o.Failed() {
		t.Error(report.Of(o, "here", nil))
	}
}

func TestRefusedTokenStandsInForTheControl(t *testing.T) {
	thorough(t)
	check(t, tenSecondSpace.Durable(), 20, addsToRow(underFakeLease, true), simtest.ForCorrectness()).
		passes(t, "refused stale write", "!no-control")
}
