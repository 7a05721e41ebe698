package check_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

const millisecond = clock.Duration(time.Millisecond)

// withLatency returns scenario.Plain for one client, in which each message takes some time.
func withLatency(d clock.Duration) scenario.Scenario {
	sc := scenario.Plain(1, 3)
	sc.Lock.NodeTimeout = 50 * millisecond
	path := network.Path{Delay: network.Delay{Law: network.Constant, Min: d}}
	sc.Network.Request, sc.Network.Reply = path, path
	return sc
}

func needsFreeLock(p *sim.Process) {
	if _, err := p.Lock().TryAcquire(p.Context(), "k", 10*time.Second); err != nil {
		p.Fatalf("a free lock is refused")
	}
}

func TestTraceShowsLateMessagesAndTimeouts(t *testing.T) {
	t.Parallel()
	_, trace := reportOf(t, withLatency(32*millisecond), needsFreeLock)
	trace.fails(t, `0\.000000 c1's acquire takes 32ms to reach A .* 0\.032000 A's answer to c1's acquire takes 32ms `+
		`.* 0\.050000 c1 has no answer to its acquire from A, B and C after 50ms, the node timeout .*does not get the lock`)

	_, trace = reportOf(t, withLatency(20*millisecond), needsFreeLock)
	trace.hasNoFailedRun(t, "gets the lock", "! takes ", "!no answer")
}

func TestTimeoutIsOnTheClientsClock(t *testing.T) {
	t.Parallel()
	sc := withLatency(60 * millisecond)
	sc.Clients[0].Clock.Rate = clock.Ratio(1, 2)
	_, trace := reportOf(t, sc, needsFreeLock)
	trace.fails(t, `0\.100000 c1 has no answer to its acquire`)
}

func TestSilentMinorityIsNoTimeout(t *testing.T) {
	t.Parallel()
	sc := withLatency(millisecond)
	sc.Faults = []scenario.Fault{{Kind: "pause", On: "C", For: minute}}
	_, trace := reportOf(t, sc, func(p *sim.Process) {
		needsFreeLock(p)
		p.Sleep(time.Second)
	})
	trace.hasNoFailedRun(t, "gets the lock", "!no answer")
}

func TestTraceFoldsRetriesAndEveryStepHasAll(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	sc := withLatency(millisecond)
	sc.Faults = []scenario.Fault{{Kind: "pause", On: "A", For: 5 * second}, {Kind: "pause", On: "B", For: 5 * second}}
	sc.Lock.GiveUp, sc.Lock.Retry.Outage = sc.Lock.NodeTimeout, minute
	o := newJudge(t, func(p *sim.Process) { p.Lock().Acquire(p.Context(), "k", 10*time.Second) }).Rule(sc, judge.AsItIs, judge.How{}).Final
	short := report.Trace(o)
	says(t, short, `no answer to its acquire from A and B .* \(\d+ more late messages and timeouts\) .* gets the lock`)
	if timeouts := strings.Count(short, "has no answer"); timeouts != 12 {
		t.Errorf("the trace has %d timeouts:\n%s", timeouts, short)
	}
	every := report.EveryStep(o)
	for step := 1; step <= o.History.Len(); step++ {
		if !strings.Contains(every, fmt.Sprintf("#%d ", step)) {
			t.Fatalf("step %d is missing in:\n%s", step, every)
		}
	}
}

func TestLateMessageIsShownWhereItLeaves(t *testing.T) {
	t.Parallel()
	sc := withLatency(0)
	sc.Network.Rules = []network.Rule{{To: "A", Late: 3 * second}}
	_, trace := reportOf(t, sc, needsFreeLock)
	trace.hasNoFailedRun(t, `0\.000000 c1 asks for the lock \S+ \S+ 0\.000000 c1's acquire takes 3s to reach A #\d+ 0\.000000 c1 gets the lock`)
}

func TestFailedRenewalTakesTwoLines(t *testing.T) {
	t.Parallel()
	sc := withLatency(millisecond)
	sc.Faults = []scenario.Fault{{Kind: "pause", On: "A", At: second, For: minute}, {Kind: "crash", On: "B", At: second, For: minute}}
	o := newJudge(t, func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "orders", 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
			<-ctx.Done()
			return nil
		})
	}).Try(sc, judge.How{Inspect: true})
	trace := report.WholeTrace(o)
	says(t, trace, `cannot extend its lock on "orders": quorum unreachable: 1 of 3 nodes extended, 2 failed \(`,
		`!c1 has no answer to its extend [^#]* #\d+ \S+ c1 cannot extend its lock on "orders": quorum`)
	says(t, report.EveryStep(o), `cannot extend its lock on "orders": .* \(A: no answer; B: no answer\)`)
	for _, entry := range beginsEntry.Split(trace, -1) {
		if regexp.MustCompile("cannot extend|gets an error").MatchString(entry) && strings.Count(entry, "\n") > 2 {
			t.Errorf("an entry has more than two lines:\n%s", entry)
		}
	}
}
