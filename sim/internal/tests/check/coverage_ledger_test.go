package check_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/search/aim"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// leaseHost grants one lease for each path, for as long as the query says. A holder may renew it, unless it is "fixed".
var leaseHost = simtest.HTTPHost("leases", func(p *sim.Process) http.Handler {
	type grant struct {
		owner string
		until time.Time
	}
	disk := p.Shared("disk", func() any { return map[string]grant{} }).(map[string]grant)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lasts, _ := time.ParseDuration(r.FormValue("for"))
		if last := disk[r.URL.Path]; last.owner != r.FormValue("owner") && time.Now().Before(last.until) {
			w.WriteHeader(http.StatusConflict)
			return
		}
		if r.URL.Path != "/fixed" || !time.Now().Before(disk[r.URL.Path].until) {
			disk[r.URL.Path] = grant{r.FormValue("owner"), time.Now().Add(lasts)}
		}
	})
})

// asks reports whether the host grants a lease within a second.
func asks(p *sim.Process, name string, lasts time.Duration) bool {
	client := http.Client{Timeout: time.Second}
	reply, err := client.Post(fmt.Sprintf("http://leases/%s?owner=%s&for=%v", name, p.Client(), lasts), "", nil)
	return err == nil && reply.Body.Close() == nil && reply.StatusCode == http.StatusOK
}

// under gets a lease, and works if time is left of 9 s.
func under(name string, lasts time.Duration, work func(p *sim.Process, deadline time.Time)) sim.Workload {
	return func(p *sim.Process) {
		deadline := time.Now().Add(9 * time.Second)
		if asks(p, name, lasts) && time.Now().Before(deadline) {
			work(p, deadline)
		}
	}
}

func exports(p *sim.Process, deadline time.Time) {
	defer p.Critical("export")()
	p.Sleep(time.Until(deadline))
}

var exporter = under("export", leaseTTL, exports)

// letters spells a number without digits.
func letters(n int) string { return string([]rune{'a' + rune(n/26), 'a' + rune(n%26)}) }

type summaryCase struct {
	name   string
	reason searchplan.Reason
	space  func(sim.Space) sim.Space
	runs   int // after which the time is up; 0: never
	work   func() sim.Workload
	users  []sim.Option
	isLong bool

	lacksMinMargin bool // which the other cases demand
}

// summaries has a test for each way in which an entry of the search plan ends.
var summaries = []summaryCase{
	{name: "measured", reason: searchplan.OK},
	{name: "numbered-work", reason: searchplan.OK, isLong: true, work: func() sim.Workload {
		return func(p *sim.Process) {
			for n := range aim.MaxVariants + 3 {
				name := fmt.Sprint("job-", n)
				p.Go(under(name, leaseTTL, func(p *sim.Process, deadline time.Time) {
					defer p.Critical(name)()
					p.Sleep(time.Until(deadline))
				}))
			}
		}
	}},
	{name: "out-of-time", reason: searchplan.OutOfTime, runs: 9},
	{name: "beyond-size", reason: searchplan.BeyondSize, runs: 9},
	{name: "many-calls", reason: searchplan.Capped, work: func() sim.Workload {
		return func(p *sim.Process) {
			for n := range aim.MaxEntries/2 + 2 {
				_ = p.Resource(letters(n)).Read(p.Context()) // the run may be over
			}
		}
	}},
	{name: "much-work", reason: searchplan.Capped, work: func() sim.Workload {
		return func(p *sim.Process) {
			for n := range aim.MaxVariants + 1 {
				p.Critical(letters(n))()
			}
		}
	}},
	{name: "ruled-out", reason: searchplan.RuledOut, space: func(sp sim.Space) sim.Space { return sp.Without("death").Without("step") }},
	{
		name: "no-room", reason: searchplan.NoRoom, space: func(sp sim.Space) sim.Space { return sp.Length(time.Second) },
		work: func() sim.Workload {
			return func(p *sim.Process) {
				p.Sleep(20 * time.Second)
				asks(p, "late", 0)
			}
		},
	},
	{name: "missed", reason: searchplan.Missed, work: func() sim.Workload {
		calls := 0
		return func(p *sim.Process) {
			calls++
			asks(p, fmt.Sprint("call-", calls), 0)
		}
	}},
	{name: "too-deep", reason: searchplan.TooDeep, work: func() sim.Workload {
		return func(p *sim.Process) {
			for n := 0; n <= searchplan.MaxDepth && !asks(p, letters(n), 0); n++ {
			}
		}
	}},
	{name: "not-asked", reason: searchplan.NotAsked, space: func(sp sim.Space) sim.Space { return sp.Without("silence") }},
	{name: "no-rivals", reason: searchplan.NoRivals, space: func(sp sim.Space) sim.Space { return sp.Clients(1, 1) }},
	{name: "shared", reason: searchplan.Shared, work: func() sim.Workload {
		return func(p *sim.Process) {
			defer p.CriticalUpTo("gateway", 64)()
			p.Sleep(time.Second)
		}
	}},
	{name: "no-outage", reason: searchplan.NoOutage, space: func(sp sim.Space) sim.Space { return sp.Without("partition") }},
	{name: "no-pause", reason: searchplan.NoPause, space: func(sp sim.Space) sim.Space { return sp.Without("pause") }, work: func() sim.Workload {
		return under("export", leaseTTL, func(p *sim.Process, deadline time.Time) { exports(p, time.Now().Add(time.Second)) })
	}},
	{name: "no-calm-work", reason: searchplan.NoFaultFreeWork, work: func() sim.Workload {
		return func(p *sim.Process) {
			if !asks(p, "healthy", 0) {
				p.Critical("repair")()
			}
		}
	}},
	{name: "no-request", reason: searchplan.NoRequest, work: func() sim.Workload { return first(stays(time.Second)) }},
	{name: "no-trace", reason: searchplan.NoTrace, work: func() sim.Workload {
		return under("export", leaseTTL, func(p *sim.Process, _ time.Time) { p.Critical("export")() })
	}},
	{name: "no-rival-gets-in", reason: searchplan.NoRivalGetsIn, work: func() sim.Workload { return under("export", 20*time.Minute, exports) }},
	{
		name: "done-once", reason: searchplan.DoneOnce, lacksMinMargin: true,
		space: func(sp sim.Space) sim.Space { return sp.Nodes(1, 1) },
		work:  func() sim.Workload { return isDoneOnce(time.Second) },
	},
	{name: "never-expires", reason: searchplan.NeverExpires, work: func() sim.Workload { return under("export", 24*time.Hour, exports) }},
	{
		name: "not-by-client", reason: searchplan.NotByClient, space: func(sp sim.Space) sim.Space { return sp.Hosts("u1") },
		work: func() sim.Workload { return func(*sim.Process) {} }, users: []sim.Option{simtest.Users(1, exporter)},
	},
	{name: "nothing-excludes", reason: searchplan.NothingExcludes, work: func() sim.Workload {
		return under("log", 0, func(p *sim.Process, _ time.Time) { _ = p.Resource("log").Write(p.Context()) })
	}},
	{name: "varies", reason: searchplan.Varies, work: func() sim.Workload {
		return under("export", leaseTTL, func(p *sim.Process, deadline time.Time) {
			if p.Sleep(time.Duration(p.Rand("jitter", int64(3*time.Second)))) == nil && time.Now().Before(deadline) {
				exports(p, deadline)
			}
		})
	}},
	{name: "no-deadline", reason: searchplan.NoDeadline, work: func() sim.Workload {
		return func(p *sim.Process) {
			if asks(p, "export", leaseTTL) {
				stays(time.Second)(p)
			}
		}
	}},
	{name: "retries", reason: searchplan.Retries, work: func() sim.Workload {
		return func(p *sim.Process) {
			for range 2 {
				if asks(p, "fixed", leaseTTL) {
					exports(p, time.Now().Add(6*time.Second))
					return
				}
			}
		}
	}},
	{
		name: "on-schedule", reason: searchplan.OnSchedule,
		space: func(sp sim.Space) sim.Space { return sp.TTL(leaseTTL).Pauses(time.Millisecond, 9500*time.Millisecond) },
		work: func() sim.Workload {
			return func(p *sim.Process) {
				const period = 15 * time.Second
				for p.Sleep(time.Until(time.Now().Truncate(period).Add(period))) == nil {
					exporter(p)
				}
			}
		},
	},
	{name: "diverted", reason: searchplan.Diverted, work: semaphore, space: func(sp sim.Space) sim.Space { return sp.Clients(3, 3) }},
	{name: "ends-early", reason: searchplan.EndsEarly, work: func() sim.Workload {
		return under("export", leaseTTL, func(p *sim.Process, deadline time.Time) {
			p.Go(func(p *sim.Process) {
				p.Sleep(time.Second)
				asks(p, "export", 2*leaseTTL)
			})
			exports(p, deadline.Add(-3*time.Second))
		})
	}},
	{
		name: "waits-for-user", reason: searchplan.WaitsForUser, space: func(sp sim.Space) sim.Space { return sp.Hosts("u1").Clients(2, 2) },
		work: exportsOnRequest, users: []sim.Option{asksEachAt("http://")},
	},
	{
		name: "behind-a-gateway", reason: searchplan.WaitsForUser,
		space: func(sp sim.Space) sim.Space { return sp.Hosts("gateway", "u1").Clients(2, 2) },
		work:  exportsOnRequest, users: []sim.Option{gateway, asksEachAt("http://gateway/")},
	},
}

// semaphore has two slots. The client that waits for one takes the first, and so comes late to the second.
func semaphore() sim.Workload {
	return func(p *sim.Process) {
		for ok := true; ok; ok = p.Sleep(time.Second) == nil {
			for n, ttl := range []time.Duration{12 * time.Second, leaseTTL} {
				slot, deadline := fmt.Sprint("slot-", n+1), time.Now().Add(9*time.Second)
				if asks(p, slot, ttl) && time.Now().Before(deadline) {
					defer asks(p, slot, 0) // releases it
					defer p.Critical(slot)()
					p.Sleep(time.Until(deadline))
					return
				}
			}
		}
	}
}

func exportsOnRequest() sim.Workload {
	return func(p *sim.Process) {
		go http.ListenAndServe(":80", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { exporter(p) }))
	}
}

func head(url string) { _, _ = (&http.Client{Timeout: 15 * time.Second}).Head(url) } // it may fail

func asksEachAt(prefix string) sim.Option {
	return simtest.Users(1, func(p *sim.Process) {
		for _, replica := range []string{"c1", "c2"} {
			p.Sleep(5 * time.Second)
			head(prefix + replica)
		}
	})
}

var gateway = simtest.HTTPHost("gateway", func(*sim.Process) http.Handler {
	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { head("http:/" + r.URL.Path) })
})

var lineNumbers = regexp.MustCompile(`\.go:\d+`)

// summary searches, checks the search plan, and returns the summary without line numbers.
func (c summaryCase) summary(t *testing.T) string {
	sp, work := sim.Service().Nodes(0, 0).Hosts("leases"), exporter
	if c.space != nil {
		sp = c.space(sp)
	}
	if c.work != nil {
		work = c.work()
	}
	options := append(c.users, leaseHost)
	if !c.lacksMinMargin {
		options = append(options, simtest.MinMargin(0))
	}
	s := search.New(newJudge(t, work, options...), space.Space(sp), search.Config{})
	o := searchtest.AimWhile(s, func() bool { return c.runs == 0 || s.Coverage.Aimed < c.runs })
	if wasCut := s.Coverage.Runs == 0; o == nil && wasCut {
		o = s.Seed(1)
	}
	if o != nil {
		t.Fatal(report.Of(o, "here", nil))
	}
	entries := s.Coverage.Plan
	if c.reason == searchplan.BeyondSize {
		entries.EndedBySize()
	}
	withReason := entries.Where(func(e *searchplan.Entry) bool { return e.Reason == c.reason })
	if done, all := entries.Progress(); done != all || len(withReason) == 0 {
		t.Errorf("%d of %d entries are done, or none has the reason", done, all)
	}
	text := fmt.Sprintf("%s\n\nMinMargin: %v\n", summary(s), s.Coverage.MarginError())
	return lineNumbers.ReplaceAllString(text, ".go")
}

// Whole summaries are compared, because a fragment can't show that a line is missing.
func TestSummaryOfEachReason(t *testing.T) {
	onMachines(t)
	tested := map[searchplan.Reason]bool{searchplan.OutOfRuns: true} // see TestMeasurementStopsAtItsBudget of package margin
	for _, c := range summaries {
		tested[c.reason] = true
		t.Run(c.name, func(t *testing.T) {
			if c.isLong {
				testkit.Long(t)
			}
			file := filepath.Join("testdata", "summaries", c.name+".txt")
			recorded.Run(t, file, func() string { return c.summary(t) })
		})
	}
	for reason := range searchplan.ReasonCount {
		if !tested[reason] {
			t.Errorf("reason %d has no test", reason)
		}
	}
}

func TestMinMarginFailsOnUpperBound(t *testing.T) {
	const second = clock.Duration(time.Second)
	m := &searchplan.Margin{Work: "export", Is: second, Lease: 10 * second}
	m.In.Clients = []scenario.Client{{Name: "c1"}, {Name: "c2"}}
	entry := &searchplan.Entry{Subject: searchplan.Work, Name: m.Work, State: searchplan.Skipped, Reason: searchplan.OnSchedule, Margin: m}
	var c coverage.Coverage
	c.Plan = &searchplan.Plan{Entries: []*searchplan.Entry{entry}}
	c.MinMargin = new(2 * second)
	got := fmt.Sprint(c.MarginError())
	for _, want := range []string{"is 1s or less", "at least 1.1s earlier"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in: %s", want, got)
		}
	}
}

func TestIncompleteMeasurementShowsItsFigureAndCure(t *testing.T) {
	m := &searchplan.Margin{Work: "export", Is: -11 * second, Lease: 10 * second, Unfenced: true, In: scenario.Plain(2, 1)}
	entry := &searchplan.Entry{Subject: searchplan.Work, Name: m.Work, State: searchplan.Skipped, Reason: searchplan.NoDeadline, Margin: m}
	c := coverage.Coverage{Plan: &searchplan.Plan{Entries: []*searchplan.Entry{entry}}}
	says(t, c.Summary("test"), `Margin: -11s or less .* is incomplete: the holder was not seen`, "!not measured")
	says(t, c.Warnings().String(), "To fix it, end the work at a deadline")
}
