package check_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/simredis"
)

// overstays works for longer than its key lasts. Both clients also write a key that is no lock.
func overstays(value func(*sim.Process) string) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		if p.Client() != "c1" {
			p.Sleep(11 * time.Second)
		}
		if rdb.SetNX(p.Context(), "lock", value(p), 10*time.Second).Val() {
			rdb.Incr(p.Context(), "visits")
			defer p.Critical("work")()
			p.Sleep(12 * time.Second)
		}
	}
}

func TestTwoHoldersShowTheWritesOfTheirKey(t *testing.T) {
	t.Parallel()
	own, _ := reportOf(t, service(), overstays((*sim.Process).Name))
	own.fails(t, `Writes: c1 to A at \S+ SET lock c1 .* c2 to A at 11\S* SET lock c2`, "!visits", "!Value:")
	same, _ := reportOf(t, service(), overstays(func(*sim.Process) string { return "1" }))
	same.fails(t, `Value: the grants to c1 at \S+ and to c2 at 11\S* stored the same value`)
}

// c1 ignores that its renewal was refused. The rival's many renewals must not push that request out of the list.
func TestTwoHoldersShowARefusedRenewal(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		renew := func() { rdb.Eval(p.Context(), heldExtend, []string{"lock"}, p.Client(), 2000) }
		if p.Client() == "c1" {
			rdb.SetNX(p.Context(), "lock", "c1", 2*time.Second)
			p.Sleep(4 * time.Second)
			renew()
			p.Sleep(10 * time.Second)
			stays(time.Second)(p)
			return
		}
		p.Sleep(3 * time.Second)
		rdb.SetNX(p.Context(), "lock", "c2", 2*time.Second)
		defer p.Critical("work")()
		for range 15 {
			p.Sleep(time.Second)
			renew()
		}
	})
	report.fails(t, `Writes: .*c1 to A at 4\S* EVAL .* lock c1 2000 → 0 .* … c2 to A`)
}

func TestPageNamesAReusedValue(t *testing.T) {
	t.Parallel()
	o := newJudge(t, overstays(func(*sim.Process) string { return "1" })).Try(service(), judge.How{Inspect: true})
	var html strings.Builder
	if err := page.HTML(&html, o.History, o.Blamed, report.Page(o, "", "", nil)); err != nil {
		t.Fatal(err)
	}
	says(t, html.String(), "stored the same value")
}

func TestHangIsNotReportedAsAnotherFailure(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), func(p *sim.Process) {
		stays(time.Second)(p)
		<-make(chan struct{})
	})
	report.fails(t, "did not reach its end", `Line: report_two_holders_test.go`, "Also: two-holders", "!Broken:")
}

func TestSameStartIsNamed(t *testing.T) {
	onMachines(t)
	idFromClock := func(p *sim.Process) {
		rdb, id := simredis.Client(p, "A"), fmt.Sprint(time.Now().UnixNano())
		rdb.SetNX(p.Context(), "lock", id, time.Minute)
		if rdb.Get(p.Context(), "lock").Val() == id {
			stays(time.Second)(p)
		}
	}
	race := func(p *sim.Process) {
		if rdb := simredis.Client(p, "A"); rdb.Exists(p.Context(), "lock").Val() == 0 {
			rdb.Set(p.Context(), "lock", p.Name(), time.Minute)
			stays(time.Second)(p)
		}
	}
	check(t, sim.Service(), 0, idFromClock).fails(t, "start in the same nanosecond, as c1 and c2 do")
	check(t, sim.Service(), 0, race).fails(t, "Writes: .* SET lock", "!nanosecond")
}

func hangsInAnEarlierTest(*sim.Process) { <-make(chan struct{}) }

func TestHangShowsOnlyItsOwnGoroutines(t *testing.T) {
	t.Parallel()
	earlier, _ := reportOf(t, service(), hangsInAnEarlierTest)
	earlier.fails(t, "hangsInAnEarlierTest")
	later, _ := reportOf(t, service(), func(*sim.Process) { <-make(chan struct{}) })
	later.fails(t, "did not reach its end", "!hangsInAnEarlierTest")
}
