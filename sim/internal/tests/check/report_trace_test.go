package check_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func TestTraceTellsAnOverwriteFromADeletion(t *testing.T) {
	t.Parallel()
	o := newJudge(t, func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		if p.Client() == "c2" {
			rdb.SetNX(ctx, "set", "old", time.Hour)
			rdb.SetNX(ctx, "del", "old", time.Hour)
			rdb.SetNX(ctx, "incr", 1, time.Hour)
			return
		}
		p.Sleep(time.Second)
		rdb.Set(ctx, "set", "new", time.Hour)
		rdb.Persist(ctx, "incr")
		rdb.Incr(ctx, "incr")
		rdb.Del(ctx, "del")
		rdb.SetNX(ctx, "del", "new", 0)
	}).Rule(

		service(), judge.AsItIs, judge.How{}).
		Final
	var all strings.Builder
	story.Trace(&all, o.History, o.Verdict, story.Filter{All: true})
	result{failed: o.Failed(), text: all.String()}.hasNoFailedRun(t,
		`SET set new .* c1 overwrites "set" .* the key "set" is overwritten on A`, `!deletes "set"`, `!"set" is gone from A: deleted`,
		`the key "incr" is overwritten on A`, `c1 deletes "del" .* the key "del" is gone from A: deleted`)
}

func TestTraceEndsInACheckAfterTheRun(t *testing.T) {
	t.Parallel()
	report, trace := reportOf(t, service(), first(func(p *sim.Process) {
		p.Cleanup(func() { p.Fatalf("the sum is wrong") })
		simredis.Client(p, "A").SetNX(p.Context(), "record", "1", time.Hour)
		p.Sleep(time.Hour)
	}))
	report.fails(t, `Redis: A: "record"`, "!Waits:")
	trace.fails(t, `SET record .* afterwards c1 FAILS: the sum is wrong$`, "!expired")
}

func TestTraceLeavesOutTheTeardownOfConnections(t *testing.T) {
	t.Parallel()
	sc, h := service(), new(history.History)
	h.Reset(&sc)
	for _, at := range []clock.Duration{second, sc.Until + second} {
		h.Add(&history.Event{Kind: history.Carried, At: int64(at), Node: int16(sc.PlaceOf(1)), Note: h.Number("FIN"), Value: history.LostOnWay})
	}
	var trace strings.Builder
	story.Trace(&trace, h, invariants.Verdict{}, story.Filter{})
	says(t, trace.String(), `^1\.0+ c1 sends FIN to c2, which gets lost$`)
}

// Of a named key, the simulator knows when it expires, but not when its holder stops relying on it.
func TestTraceDoesNotGuessWhenTrustEnds(t *testing.T) {
	h, err := runner.Run(scenario.Plain(1, 1), simtest.InBubble(t), simtest.LockKeys("k"), sim.Do(func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "k", "owner", time.Second)
		p.Sleep(2 * time.Second)
	}))
	if err != nil {
		t.Fatal(err)
	}
	var trace string
	for l := range story.Select(h, invariants.Check(h), story.Filter{}) {
		trace += l.Text + "\n"
	}
	if !strings.Contains(trace, "is gone from A: expired") || strings.Contains(trace, "no longer trusts") {
		t.Errorf("want the end of the key, and no end of trust:\n%s", trace)
	}
}
