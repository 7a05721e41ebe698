package judge_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/story"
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
	}).Judge(service(), judge.AsItIs).Final
	var all strings.Builder
	story.Story(&all, o.History, o.Verdict, true)
	result{failed: o.Failed(), text: all.String()}.passes(t,
		`SET set new .* c1 overwrites "set" .* the key "set" is overwritten on A`, `!deletes "set"`, `!"set" is gone from A: deleted`,
		`the key "incr" is overwritten on A`, `c1 deletes "del" .* the key "del" is gone from A: deleted`)
}
