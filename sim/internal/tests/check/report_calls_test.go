package check_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// reportOf returns the report and the trace of one run.
func reportOf(t *testing.T, sc sim.Scenario, w sim.Workload, options ...sim.Option) (reported, trace result) {
	t.Helper()
	o := newJudge(t, w, options...).Try(sc, judge.How{Inspect: true})
	return result{failed: o.Failed(), text: report.Of(o, "here", nil)}, result{failed: o.Failed(), text: report.Trace(o)}
}

func TestLateWriteIsShownWhereItLands(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateRequest, On: "c1", Call: "SET", For: 2 * second}}
	report, trace := reportOf(t, sc, func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		if p.Client() == "c1" {
			rdb.Set(ctx, "title", "old", 0)
			return
		}
		p.Sleep(time.Second)
		rdb.Del(ctx, "nothing")
		rdb.Set(ctx, "title", "new", 0)
		for range 50 {
			p.Sleep(100 * time.Millisecond)
			rdb.Get(ctx, "idle")
		}
		if rdb.Get(ctx, "title").Val() != "new" {
			p.Fatalf("undone")
		}
	})
	report.fails(t, `Calls: c2 to A at 1\S*s: SET title new .* c1 to A at 2\S*s, sent at \S+: SET title old .*`+
		` c2 to A at 6\S*s: GET title → "?old"? \S+ ← then the check failed`, "!idle", "!DEL")
	trace.fails(t, `SET title new .* only now A serves what c1 has sent at \S+: SET title old .* GET title`)
}

func TestTraceKeepsTheRequestThatFailedTheCheck(t *testing.T) {
	onMachines(t)
	server := simtest.HTTPHost("api", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "welcome") })
	})
	get := func(path string) {
		if res, err := http.Get("http://api" + path); err == nil {
			res.Body.Close()
		}
	}
	report, trace := reportOf(t, service(), first(func(p *sim.Process) {
		for range 10 {
			p.Sleep(time.Second)
			get("/me")
		}
		p.Fatalf("the session has outlived its TTL")
	}), server)
	report.fails(t, `c1 to api at 10\S*s: GET /me → 200 OK \(report_calls_test.go:\d+ from .*\) ← then the check`)
	trace.fails(t, `\(8 repeated requests: c1 to api: GET → 200 OK\) #\d+ 10\.\d+ c1 to api: GET /me → 200 OK \S+ #\d+ 10\.\d+ c1 FAILS`)
}

func TestTraceKeepsTheLastRequestBeforeALaterCheck(t *testing.T) {
	t.Parallel()
	_, trace := reportOf(t, service(), first(func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		defer p.Critical("work")() // in a run with a lock, few requests are kept for their rank
		for range 10 {
			rdb.Get(ctx, "k0")
			p.Sleep(time.Second)
		}
		p.Fatalf("it is still there")
	}))
	trace.fails(t, `\(8 repeated requests: c1 to A: GET → nil\) #\d+ 9\.\d+ c1 to A: GET k0 .* c1 FAILS`)
}

func TestCauseNamesTheCallerOfAHelper(t *testing.T) {
	t.Parallel()
	w := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		incr := func() error { return rdb.Incr(p.Context(), "k").Err() }
		if incr() != nil {
			p.Fatalf("no")
		}
	}
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.ErrorReply, On: "c1", Call: "INCR", For: 30 * second}}
	j := newJudge(t, first(w))
	o := j.Try(sc, judge.How{Inspect: true})
	result{failed: o.Failed(), text: report.Of(o, "here", advise.New(j).Explain(o))}.
		fails(t, `Cause: c1's INCR at report_calls_test.go:\d+ from report_calls_test.go:\d+ from helpers_test.go:\d+ got an error`)
	call := o.History.Calls[0]
	for _, line := range []string{call.Site, call.Site + call.Trip.Callers} {
		if newJudge(t, first(w), simtest.Accept("no", line+" got an error")).Try(sc, judge.How{}).Failed() {
			t.Errorf("the cause is not accepted as %q", line)
		}
	}
}

func TestFailedCheckHasItsCallsWhateverTheKeys(t *testing.T) {
	t.Parallel()
	w := first(func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		rdb.SetNX(ctx, "record", "1", time.Minute)
		rdb.Get(ctx, "record")
		p.Fatalf("it is there")
	})
	for isNamed, options := range map[bool][]sim.Option{false: nil, true: {simtest.LockKeys("record")}} {
		o := newJudge(t, w, options...).Try(service(), judge.How{Inspect: true})
		result{failed: o.Failed(), text: report.Of(o, "here", nil)}.fails(t, `Calls: c1 to A at \S+ SET record .* GET record`)
		if timeline.HasLock(o.History) != isNamed {
			t.Errorf("the key is named: %v, but the run has a lock: %v", isNamed, !isNamed)
		}
	}
}

func TestValueThatIsCutOffIsMarked(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		rdb.MSet(ctx, "long", strings.Repeat("x", 1001), "whole", strings.Repeat("é", 40))
		rdb.Get(ctx, "long")
		p.Fatalf("no")
	}))
	report.fails(t, `"long" = "x+…[x…]+"…, no TTL`, `"whole" = "é{40}", no TTL`, `GET long → "x+…[x…]+"… `)
}

func TestTransactionIsOneCall(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		rdb.Get(ctx, "hits")
		for _, commands := range []int{2, 2, 20} {
			p.Sleep(time.Second)
			tx := rdb.TxPipeline()
			for range commands {
				tx.Incr(ctx, "hits")
			}
			tx.Exec(ctx)
		}
		p.Fatalf("too many")
	}))
	report.fails(t, `GET hits .* MULTI; INCR hits; INCR hits; EXEC → \[1 2\] .* MULTI; INCR hits; INCR hits; EXEC → \[3 4\]`+
		` .* MULTI; (INCR hits; ){8}…; EXEC → .* ← then the check failed`, "!QUEUED")
}

func TestCheckAfterTheRunNamesItsCalls(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), first(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		p.Cleanup(func() { p.Fatalf("guest17 has no seat") })
		for n := range 40 {
			rdb.Set(p.Context(), "seat", fmt.Sprint("guest", n), 0)
		}
	}))
	report.fails(t, "SET seat guest17")
}

// Two handlers of one machine overlap. The last read before the stale write is that of the other handler.
func TestCallsOfOverlappingHandlersAreToldApart(t *testing.T) {
	onMachines(t)
	const key = "session17"
	server := simtest.HTTPHost("api", func(p *sim.Process) http.Handler {
		rdb := simredis.Client(p, "A")
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			value := rdb.Get(r.Context(), key).Val()
			switch r.URL.Path {
			case "/touch":
				time.Sleep(time.Second)
				rdb.Set(r.Context(), key, value, time.Hour)
			case "/logout":
				rdb.Del(r.Context(), key)
			}
		})
	})
	get := func(path string) {
		if res, err := http.Get("http://api" + path); err == nil {
			res.Body.Close()
		}
	}
	report, _ := reportOf(t, service(), func(p *sim.Process) {
		if p.Client() == "c2" {
			p.Sleep(500 * time.Millisecond)
			get("/logout")
			return
		}
		rdb := simredis.Client(p, "A")
		rdb.Set(p.Context(), key, "ann", 0)
		get("/touch")
		rdb.Get(p.Context(), key)
		p.Fatalf("%s is back", key)
	}, server)
	report.fails(t, `c1 to api at \S+: GET /touch .* api to A at \d+ms: GET session17 .*`+
		` api to A at \S+, for c2's GET /logout: DEL session17 .* api to A at 1\S*s: SET session17 ann`)
}
