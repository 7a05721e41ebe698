package check_test

import (
	"slices"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

var scriptEffects = []struct{ script, effect string }{
	{`redis.call("SET", "k", "a", "NX", "PX", 5000)`, `set "k", TTL 5s`},
	{`redis.call("SET", "k", "b", "NX", "PX", 5000)`, `changed nothing`},
	{`redis.call("PEXPIRE", "k", 9000)`, `extended c1's "k", TTL 9s`},
	{`redis.call("PEXPIRE", "k", 2000)`, `shortened c1's "k", TTL 2s`},
	{`redis.call("SET", "k", "b")`, `overwrote c1's "k", no TTL`},
	{`redis.call("HSET", "h", "a", 1) redis.call("EXPIRE", "h", 5)`, `set "h", TTL 5s`},
	{`redis.call("HINCRBY", "h", "a", 1) redis.call("EXPIRE", "h", 6)`, `changed c1's "h", TTL 6s`},
	{`redis.call("EXPIRE", "h", 7)`, `extended c1's "h", TTL 7s`},
	{`redis.call("HDEL", "h", "missing")`, `changed nothing`},
	{`redis.call("DEL", "missing", "k", "h")`, `deleted c1's "k"; deleted c1's "h"`},
	{`redis.call("SET", "k", "a", "PX", 1) error("stop")`, `set "k", TTL 1ms`},
	{`redis.call("DEL", "k")`, `changed nothing`}, // the key has expired
}

func TestReportedRunHasTheEffectsOfScripts(t *testing.T) {
	t.Parallel()
	j := newJudge(t, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for _, s := range scriptEffects {
			rdb.Eval(p.Context(), s.script, nil)
			p.Sleep(10 * time.Millisecond)
		}
	})
	plain := j.Try(scenario.Plain(1, 1), judge.How{}).History
	if slices.ContainsFunc(plain.Calls, func(c history.Call) bool { return c.Trip.Effect != nil }) {
		t.Error("a run of the search has gathered effects")
	}
	reported := j.Try(scenario.Plain(1, 1), judge.How{Inspect: true}).History
	if reported.Hash() != plain.Hash() {
		t.Error("gathering the effects has changed the run")
	}
	scripts := slices.DeleteFunc(slices.Clone(reported.Calls), func(c history.Call) bool { return c.Script == "" })
	for i, s := range scriptEffects {
		if got := scripts[i].Trip.Effect.OfScript(); got != " ["+s.effect+"]" {
			t.Errorf("%s: want %s, got%s", s.script, s.effect, got)
		}
	}
}

func TestChangeOfOwnerIsNotFolded(t *testing.T) {
	t.Parallel()
	_, trace := reportOf(t, scenario.Plain(2, 1), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		if p.Client() == "c2" {
			p.Sleep(4500 * time.Millisecond)
			rdb.SetNX(p.Context(), "k", "rival", time.Minute)
			return
		}
		for range 10 {
			rdb.Eval(p.Context(), `redis.call("DEL", KEYS[1]) return 0`, []string{"k"})
			p.Sleep(time.Second)
		}
		p.Fatalf("the end")
	})
	trace.fails(t, `→ 0 \[changed nothing\] .* repeated requests.* → 0 \[deleted c2's "k"\]`)
}
