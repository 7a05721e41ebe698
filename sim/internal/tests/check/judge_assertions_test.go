package check_test

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// inGoroutine waits for f in vain if that ends its goroutine.
func inGoroutine(f func()) {
	done := make(chan struct{})
	go func() {
		f()
		close(done)
	}()
	<-done
}

func TestFailNowNeverReturns(t *testing.T) {
	t.Parallel()
	afterEnd := func(p *sim.Process, fail func()) {
		p.Sleep(1000 * time.Hour)
		fail()
	}
	for name, c := range map[string]struct {
		call func(p *sim.Process, fail func())
		want outcome.Kind
	}{
		"process":        {func(_ *sim.Process, fail func()) { fail() }, outcome.Fatal},
		"goroutine":      {func(_ *sim.Process, fail func()) { inGoroutine(fail) }, outcome.Fatal},
		"cleanup":        {(*sim.Process).Cleanup, outcome.Fatal},
		"late":           {afterEnd, outcome.None},
		"late goroutine": {func(p *sim.Process, fail func()) { inGoroutine(func() { afterEnd(p, fail) }) }, outcome.None},
	} {
		var hasReturned, isCleanedUp bool
		o := newJudge(t, first(func(p *sim.Process) {
			p.Cleanup(func() { isCleanedUp = true })
			c.call(p, func() {
				p.Errorf("got %d", 2)
				p.FailNow()
				hasReturned = true
			})
		})).Try(service(), judge.How{})
		switch {
		case hasReturned || !isCleanedUp || o.Kind != c.want:
			t.Errorf("%s: returned %v, cleaned up %v, failure %v: %v", name, hasReturned, isCleanedUp, o.Kind, o.Err)
		case o.Failed() && o.Panic.Value != "got 2", !o.Failed() && o.AfterEnd.FailedAt == 0:
			t.Errorf("%s: the failure is lost: %+v", name, o.Panic)
		}
	}

	sc := scenario.Plain(1, 1)
	_, err := sim.Run(sc, sim.Do(func(p *sim.Process) {
		afterEnd(p, p.FailNow)
		t.Error("FailNow has returned on a coroutine")
	}))
	if err != nil {
		t.Error(err)
	}
}

func TestLogBeforeAFailureIsInTheTrace(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]sim.Workload{
		"Fatalf": func(p *sim.Process) { p.Fatalf("oversold") },
		"Assert": func(p *sim.Process) { p.Assert("never oversold", false, "2 of 1") },
		"panic":  func(*sim.Process) { panic("oversold") },
	} {
		h := newJudge(t, first(func(p *sim.Process) {
			p.Logf("stock 1")
			p.Logf("sold 2")
			fail(p)
		})).Try(service(), judge.How{}).History
		var logged []string
		for _, e := range h.All {
			if e.Kind == history.Failed {
				break
			}
			if e.Kind == history.Noted {
				logged = append(logged, h.Text(e.Note))
			}
		}
		if want := []string{"stock 1", "sold 2"}; !slices.Equal(logged, want) {
			t.Errorf("%s: the trace has %q before the failure, want %q", name, logged, want)
		}
	}
}

func TestLateAssertionWarns(t *testing.T) {
	t.Parallel()
	requireNoError := func(p *sim.Process, err error) {
		p.Errorf("unexpected error: %v", err)
		p.FailNow()
	}
	text := regexp.MustCompile(`judge_assertions_test.go:\d+ failed .* p.Cleanup`)
	for name, c := range map[string]struct {
		afterEnd sim.Workload
		warnings int
	}{
		"Fatalf":        {func(p *sim.Process) { p.Fatalf("%s charged twice", p.Name()) }, 1},
		"FailNow":       {func(p *sim.Process) { p.FailNow() }, 1},
		"another error": {func(p *sim.Process) { requireNoError(p, http.ErrNoCookie) }, 1},
		"context":       {func(p *sim.Process) { requireNoError(p, p.Context().Err()) }, 0},
		"sleep":         {func(p *sim.Process) { requireNoError(p, p.Sleep(time.Second)) }, 0},
		"Redis":         {func(p *sim.Process) { requireNoError(p, simredis.Client(p, "A").Ping(p.Context()).Err()) }, 0},
		"closed Redis client": {func(p *sim.Process) {
			client := simredis.Client(p, "A")
			client.Close()
			requireNoError(p, client.Ping(context.Background()).Err())
		}, 0},
		"two lines": {func(p *sim.Process) {
			p.Errorf("charged twice")
			p.Errorf("shipped twice")
		}, 2},
	} {
		var account coverage.Account
		j := newJudge(t, func(p *sim.Process) {
			p.Sleep(1000 * time.Hour)
			c.afterEnd(p)
		})
		j.Account = &account
		o := j.Rule(service(), judge.OwnFaults, judge.How{}).Final
		j.WarnOf(o)
		if o.Failed() || len(account.Seen) != c.warnings {
			t.Errorf("%s: failure %v, want a pass with %d warnings:\n%v", name, o.Kind, c.warnings, account.Seen)
		}
		for _, w := range account.Seen {
			if !w.Fails() || !text.MatchString(w.Text) {
				t.Errorf("%s: %+v", name, w)
			}
		}
	}
}

// net/http recovers from a panic of its handler.
func TestFailNowInHandler(t *testing.T) {
	onMachines(t)
	hasReturned := false
	api := simtest.HTTPHost("api", func(p *sim.Process) http.Handler {
		return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			p.FailNow()
			hasReturned = true
		})
	})
	asks := func(p *sim.Process) {
		p.Sleep(time.Second)
		head("http://api")
	}
	if o := newJudge(t, asks, api).Try(service(), judge.How{}); o.Kind != outcome.Fatal || hasReturned {
		t.Errorf("failure %v, returned %v: %v", o.Kind, hasReturned, o.Err)
	}
}
