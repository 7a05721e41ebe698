package check_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// blames has a function for each excuse of a single run, which reports whether a failure that it covers is blamed on the
// code.
var blames = map[rules.Excuse]func(t *testing.T) bool{
	rules.TooMuchDrift: isBug("chrony-slew"),
	rules.ClockJump:    isBug("fault-step-forward"),
	rules.StoppedClock: isBug("fault-suspend"),
	rules.LostKeys:     isBug("doc-one-redis-failover"),
	rules.SharedServer: isBug("s35-aliased-nodes"),
	rules.LostFence:    isBug("doc-pause-30s"),
	rules.SkewedTicks:  isBug("scheduled-job-locked"),

	rules.PausedSection: func(t *testing.T) bool {
		sc := service(scenario.Fault{Kind: fault.Pause, On: "c1", At: second, For: 5 * second})
		sc.Clients[1].Start = 2 * second
		return newJudge(t, stays(3*time.Second)).Try(sc, judge.How{}).Failed()
	},
	rules.PausedOverrun: func(t *testing.T) bool {
		sc := scenario.Plain(2, 1)
		sc.Sweep, sc.Faults = true, []scenario.Fault{{Kind: fault.Pause, On: "c1", At: second / 2, For: 2 * second}}
		return newJudge(t, first(func(p *sim.Process) {
			p.Lock().Acquire(p.Context(), "k", time.Second)
			stays(900 * time.Millisecond)(p)
		})).Try(sc, judge.How{}).Failed()
	},
	rules.SectionAfterEnd: func(t *testing.T) bool {
		return newJudge(t, func(p *sim.Process) {
			<-p.Context().Done()
			stays(100 * time.Millisecond)(p)
		}).Try(service(), judge.How{}).Failed()
	},
	rules.HostShutdown: func(*testing.T) bool {
		sc := service()
		sc.Clients[0].Host = true
		return isKilledWithBlame(sc)
	},
	rules.DelayedShutdown: func(*testing.T) bool {
		return isKilledWithBlame(service(scenario.Fault{Kind: fault.Pause, On: "c1", At: 7 * second, For: second}))
	},
	rules.OwnRetries:  leavesKey(func(h *history.History) { h.All[0].Value = 1 }),
	rules.RestoredKey: leavesKey(func(h *history.History) { h.All[3].Kind, h.All[3].Client = history.Holds, -1 }),
	rules.LateSet: leavesKey(func(h *history.History) {
		h.Scenario.Network.Rules = []network.Rule{{From: "c1", To: "A", Nth: 1, Twice: true}}
	}),
	rules.ProgramEnded: leavesKey(func(h *history.History) {
		h.All = append(h.All, history.Event{Kind: history.Ended, At: int64(second), Value: 1})
	}),

	rules.LostTokens: func(t *testing.T) bool {
		sc := service(scenario.Fault{Kind: fault.Flush, On: "A", At: 5 * second})
		sc.Clients[1].Start, sc.Nodes[0].TellsStart = 10*second, false // or the tokens would follow the date
		return newJudge(t, func(p *sim.Process) {
			p.Lock(redlock.WithFencing()).Acquire(p.Context(), "k", time.Second)
		}).Try(sc, judge.How{}).Failed()
	},
	rules.MismatchedTTL: func(t *testing.T) bool {
		sc := service(scenario.Fault{Kind: fault.Crash, On: "A", At: second, For: 2 * service().Lock.TTL})
		o := newJudge(t, first(func(p *sim.Process) { p.Lock().Acquire(p.Context(), "k", time.Minute) })).Try(sc, judge.How{})
		return o.Failed() && !o.HasMismatchedTTL()
	},
	rules.WallClockLock: func(t *testing.T) bool {
		sc := scenario.Plain(2, 1)
		sc.Clients[1].ProgramClock, sc.Clients[1].Start = scenario.Wall, 2*second
		sc.Faults = []scenario.Fault{{Kind: fault.Step, On: "c2", At: 4 * second, By: minute}}
		return newJudge(t, func(p *sim.Process) {
			p.Lock().Acquire(p.Context(), "k", time.Second)
			p.Sleep(3 * time.Second) // until the last holder has finished, unless a step cuts that short
			defer p.Critical("job")()
			p.Sleep(1500 * time.Millisecond)
		}).Rule(sc, judge.Aimed, judge.How{}).Final.Failed()
	},
	rules.FatalAfterEnd: func(t *testing.T) bool {
		return newJudge(t, func(p *sim.Process) {
			if p.Sleep(90*time.Second) != nil {
				p.Fatalf("interrupted")
			}
		}).Rule(scenario.Plain(2, 1), judge.AsItIs, judge.How{}).Final.Failed()
	},
}

func TestEachExcuse(t *testing.T) {
	for x, row := range rules.Excuses {
		t.Run(row.Name, func(t *testing.T) {
			if passes := excusingSearches[rules.Excuse(x)]; passes != nil {
				if excused := passes(t).Coverage.FailedRuns.Excused; excused[row.Name] == 0 {
					t.Errorf("the rule has excused no run; the counts are %v", excused)
				}
				return
			}
			isBlamed := blames[rules.Excuse(x)]
			if isBlamed == nil {
				t.Fatal("the row has no test: add one to blames or to excusingSearches")
			}
			if isBlamed(t) {
				t.Error("the failure is not excused")
			}
			rules.Excuses[x].Invariants = nil
			defer func() { rules.Excuses[x] = row }()
			if row.Invariants != nil && !isBlamed(t) {
				t.Error("the failure is excused without the row")
			}
		})
	}
}

func isBug(name string) func(*testing.T) bool {
	return func(t *testing.T) bool {
		sc, err := sim.Load("../../generate/catalog/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		return len(newJudge(t, nil).Try(sc, judge.How{}).Verdict.Bugs()) > 0
	}
}

func isKilledWithBlame(sc scenario.Scenario) bool {
	killed := history.Event{Kind: history.Killed, At: int64(10 * second)}
	return !invariants.Check(&history.History{Scenario: sc, Texts: []string{""}, All: []history.Event{killed}}).OK()
}

// leavesKey judges a history in which an attempt fails and leaves its key, after a change.
func leavesKey(change func(*history.History)) func(*testing.T) bool {
	return func(*testing.T) bool {
		const key, owner = 1, 2
		h := &history.History{Scenario: service(), Texts: []string{"", "k", "owner"}, All: []history.Event{
			{Kind: history.Wanted, Key: key},
			{Kind: history.Asked, Op: redlock.OpAcquire, Key: key, Owner: owner},
			{Kind: history.Sent, Op: redlock.OpAcquire, Key: key, Owner: owner, Nth: 1},
			{Kind: history.Executed, Op: redlock.OpAcquire, Status: redlock.Done, Key: key, Owner: owner, Nth: 1, Value: 10_000},
			{Kind: history.Refused, Key: key, At: 1e6},
		}}
		change(h)
		return slices.Contains(invariants.Check(h).Broken(), scenario.LeftoverKey)
	}
}

func TestLockWithoutDeadlineOnAClockThatIsBehind(t *testing.T) {
	sc := scenario.Plain(1, 1)
	sc.Clients[0].ProgramClock, sc.Clients[0].Clock.Offset = scenario.Wall, -minute
	if o := newJudge(t, func(p *sim.Process) { p.Holds("k", time.Time{}) }).Try(sc, judge.How{}); o.Failed() {
		t.Error(report.Of(o, "", nil))
	}
}
