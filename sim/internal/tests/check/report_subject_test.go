package check_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"

	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// forgetsJob2 stores twenty jobs on c1, and queues all but one. c2 works them off.
func forgetsJob2(p *sim.Process) {
	ctx, rdb := p.Context(), simredis.Client(p, "A")
	for p.Name() == "c2" && ctx.Err() == nil {
		if got := rdb.BLPop(ctx, 30*time.Second, "ready").Val(); got != nil {
			rdb.Set(ctx, "state:"+got[1], "done", 0)
		}
	}
	for i := 1; i <= 20 && p.Sleep(2*time.Second) == nil; i++ {
		job := fmt.Sprint("job", i)
		rdb.Set(ctx, "state:"+job, "new", 0)
		p.Eventually("the job is done", func() error {
			if rdb.Get(context.Background(), "state:"+job).Val() != "done" {
				return fmt.Errorf("%s is not done", job)
			}
			return nil
		})
		if i != 2 {
			rdb.RPush(ctx, "ready", job)
		}
	}
}

func TestCallsFollowTheMessage(t *testing.T) {
	t.Parallel()
	o := newJudge(t, forgetsJob2).Try(service(), judge.How{Inspect: true})
	result{failed: o.Failed(), text: report.Of(o, "here", nil)}.fails(t, `Calls: .*SET state:job2 new`, "!sent at", "!Errors:")
	var b strings.Builder
	if err := page.HTML(&b, o.History, o.Blamed, report.Page(o, "jobs", "", nil)); err != nil {
		t.Fatal(err)
	}
	_, rows, _ := strings.Cut(b.String(), `class="row heads"`)
	rows, _, _ = strings.Cut(rows, "</section>")
	if push, pop := strings.Index(rows, "RPUSH ready job1"), strings.Index(rows, "BLPOP"); push < 0 || pop < push {
		t.Error("the page has the pop before the push that has fed it")
	}
	if strings.Contains(rows, ` fault write"`) || strings.Contains(rows, ` fault"`) {
		t.Error("the page paints a fault")
	}
}

func TestCallsFollowTheInputsOfTheFailingAction(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		ctx, rdb := p.Context(), simredis.Client(p, "A")
		for i := range 30 {
			rdb.Set(ctx, fmt.Sprint("cart:u", i), "full", 0)
		}
		simtest.Repeat(p, map[string]func(){"pay": func() {
			simtest.Input(p, rapid.Just("u7"), "user")
			p.Fatalf("wrong total")
		}})
	}))
	report.fails(t, `Calls: .*SET cart:u7 full`)
}

func TestCallsHaveTheWriteThatWasRead(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		ctx, rdb := p.Context(), simredis.Client(p, "A")
		rdb.Incr(ctx, "stock")
		for i := range 60 {
			rdb.Set(ctx, fmt.Sprint("other", i), "x", 0)
			if i == 30 {
				rdb.Eval(ctx, `return "sku" .. redis.call("GET", KEYS[1])`, []string{"stock"})
			}
		}
		p.Fatalf("sku1 is oversold")
	}))
	report.fails(t, `Calls: .*INCR stock .* EVAL`)
}

func TestCallsHaveTheReadBeforeAWatch(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		ctx, rdb := p.Context(), simredis.Client(p, "A")
		rdb.Get(ctx, "invoice")
		for i := range 30 {
			rdb.Set(ctx, fmt.Sprint("other", i), "x", 0)
		}
		_ = rdb.Watch(ctx, func(tx *redis.Tx) error {
			_, _ = tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error { return pipe.Set(ctx, "invoice", 1, 0).Err() })
			p.Fatalf("given twice")
			return nil
		}, "invoice")
	}))
	report.fails(t, `Calls: \S+ to A at \S+ GET invoice .* WATCH invoice .* MULTI`)
}
