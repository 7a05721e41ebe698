package check_test

import (
	"net/http"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/internal/testkit/webtest"
	"driftlock/sim"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

const hostile = "<img/src=x/onerror=alert(1)>"

// renamePage returns the page of a run in which c2 polls so often after its write. A write of c1 may land after that one.
func renamePage(t *testing.T, polls int, late time.Duration) string {
	t.Helper()
	sc := scenario.Plain(2, 1)
	sc.Until, sc.Service = clock.Duration(time.Hour), &scenario.Service{Recovery: clock.Duration(time.Minute), Shutdown: 1e9}
	if late > 0 {
		sc.Aimed = []scenario.Aimed{{Kind: scenario.LateRequest, On: "c1", Call: "SET", For: clock.Duration(late)}}
	}
	work := func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		if p.Client() == "c1" {
			rdb.Set(ctx, "title", hostile, 0)
			return
		}
		p.Sleep(time.Second)
		rdb.Set(ctx, "title", "new", 0)
		for range polls {
			p.Sleep(100 * time.Millisecond)
			rdb.Get(ctx, "idle")
		}
		if title := rdb.Get(ctx, "title").Val(); title != "new" {
			p.Fatalf("the title is %s", title)
		}
	}
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(work)), Options: []sim.Option{simtest.InBubble(t)}})
	defer j.Close()
	o := j.Try(sc, judge.How{Inspect: true})
	var b strings.Builder
	if err := page.HTML(&b, o.History, o.Blamed, report.Page(o, "rename", "", nil)); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

var (
	foldedRows   = regexp.MustCompile(`(?s)<details><summary>(.*?) ·.*?</details>`)
	foldOrRow    = regexp.MustCompile(`(?s)\[.*?\]|<div class="row ([^"]*)"[^>]*>.*?<span class="text">(\S+ \S+)`)
	legendSymbol = regexp.MustCompile(`<span><i class="(\w+)">`)
)

// pageOutline returns the folds of a page, the classes and first words of the other rows, and the legend.
func pageOutline(text string) (rows, legend string) {
	_, diagram, _ := strings.Cut(text, `class="row heads"`)
	diagram, _, _ = strings.Cut(diagram, "</section>")
	for _, m := range foldOrRow.FindAllStringSubmatch(foldedRows.ReplaceAllString(diagram, "[$1]"), -1) {
		if m[1] != "" {
			words, _, _ := strings.Cut(m[2], "<")
			m[0] = strings.Join(strings.Fields(m[1]), " ") + ": " + words
		}
		rows += m[0] + "\n"
	}
	for _, m := range legendSymbol.FindAllStringSubmatch(text, -1) {
		legend += " " + m[1]
	}
	return rows, legend
}

func TestRunWithoutLockIsASequenceDiagram(t *testing.T) {
	t.Parallel()
	text := renamePage(t, 50, 2*time.Second)
	rows, legend := pageOutline(text)
	const want = `note fault: c1&#39;s SET
departure fault: SET title
round-trip write: SET title
[9 requests, no write]
round-trip fault write: SET title
[41 requests, no write]
round-trip failure: GET title
note failure: c2 FAILS:
`
	if rows != want || legend != " request reply write departure fault failure" {
		t.Errorf("the legend is%s, and the rows are\n%s", legend, rows)
	}
	if strings.Contains(text, "<img") || !strings.Contains(text, "&lt;img/src") || strings.Contains(text, "other clients cannot get it") {
		t.Error("the page has a request as markup or not at all, or has the legend of a lock")
	}
	text = renamePage(t, 5, 0)
	if _, legend := pageOutline(text); legend != " request reply write" || !strings.Contains(text, ">no failure<") {
		t.Errorf("a run without faults has the legend%s, or has failed", legend)
	}
}

func TestErrorAndNextLogAreUnfolded(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 1)
	sc.Until, sc.Service = clock.Duration(time.Hour), &scenario.Service{Recovery: clock.Duration(time.Minute), Shutdown: 1e9}
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateReply, On: "c1", Call: "SET", For: clock.Duration(20 * time.Second)}}
	work := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		logAmongPolls := func(text string) {
			for n := range 40 {
				rdb.Get(p.Context(), "idle")
				if n == 20 {
					(*world.Process)(p).Log(text)
				}
			}
		}
		logAmongPolls("starting")
		rdb.Set(p.Context(), "title", "new", 0)
		logAmongPolls("retried " + hostile)
		p.Fatalf("too slow")
	}
	j := judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(work)), Options: []sim.Option{simtest.InBubble(t)}})
	defer j.Close()
	o := j.Try(sc, judge.How{Inspect: true})
	var b strings.Builder
	if err := page.HTML(&b, o.History, o.Blamed, report.Page(o, "rename", "", nil)); err != nil {
		t.Fatal(err)
	}
	_, diagram, _ := strings.Cut(b.String(), `class="row heads"`)
	diagram, _, _ = strings.Cut(diagram, "</section>")
	unfolded := foldedRows.ReplaceAllString(diagram, "")
	for text, want := range map[string]bool{"SET failed: i/o timeout": true, "logs: retried &lt;img": true, "logs: starting": false} {
		if !strings.Contains(diagram, text) || strings.Contains(unfolded, text) != want {
			t.Errorf("the diagram must have %q, unfolded: %v", text, want)
		}
	}
}

func TestLogHasTheStateBeforeTheNextRequest(t *testing.T) {
	t.Parallel()
	o := newJudge(t, func(p *sim.Process) {
		p.Sleep(time.Second)
		(*world.Process)(p).Log("booking")
		simredis.Client(p, "A").Set(p.Context(), "seat", "mine", 0)
	}).Try(scenario.Plain(1, 1), judge.How{Inspect: true})
	says(t, pageOf(t, o), `data-step="0" data-at="999999999">.*c1 logs: booking`)
}

var positionOfRow = regexp.MustCompile(`data-step="(\d+)" data-at="(-?\d+)">.*`)

func TestStatesFollowTheOrderOfRows(t *testing.T) {
	t.Parallel()
	j, scenarios := newJudge(t, func(p *sim.Process) {
		(*world.Process)(p).Log("starting")
		numberedCalls(p)
	}), simtest.Scenarios(sim.Service().Durable().TTL(time.Second))
	for seed := range 10 {
		sc := scenarios.Example(seed)
		if seed%2 == 0 { // without latency, an instant has many steps
			sc = scenario.Plain(2, 1)
			sc.Network = network.Config{}
			sc.Faults = []scenario.Fault{{Kind: "pause", On: "A", At: clock.Duration(seed) * 1e6, For: 1e9}}
		}
		o := j.Try(sc, judge.How{Inspect: true})
		rows := positionOfRow.FindAllStringSubmatch(pageOf(t, o), -1)
		if len(rows) < 20 {
			t.Fatalf("seed %d has only %d rows", seed, len(rows))
		}
		aboveStep, aboveAt := 0, int64(0)
		for _, row := range rows {
			step, _ := strconv.Atoi(row[1]) // the pattern matches only numbers
			at, _ := strconv.ParseInt(row[2], 10, 64)
			if step == 0 { // a time includes all its steps
				step = sort.Search(o.History.Len(), func(i int) bool { return o.History.All[i].At > at })
			}
			if step < aboveStep || at < aboveAt {
				t.Fatalf("seed %d: the state of step %d, at %d, is followed by that of %s", seed, aboveStep, aboveAt, row[0])
			}
			aboveStep, aboveAt = step, at
		}
	}
}

func TestLongSequenceKeepsWhatMatters(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	text := renamePage(t, 10_000, 2*time.Second)
	rows, _ := pageOutline(text)
	if len(text) > 2_500_000 || !strings.Contains(text, "rows are left out") || !strings.Contains(rows, "fault write: SET title\n[9991 requests") {
		t.Errorf("the page has %d bytes, and the rows\n%s", len(text), rows)
	}
}

func TestUserHasTheFirstLane(t *testing.T) {
	t.Parallel()
	sc := scenario.Plain(1, 1)
	sc.Service = new(scenario.Service)
	sc.Clients = append(sc.Clients, scenario.Client{Name: "u1", Host: true, User: true})
	var b strings.Builder
	if err := page.HTML(&b, &history.History{Scenario: sc}, invariants.Verdict{}, page.Options{}); err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`(?s)title="u1: user".*title="c1: client"`).MatchString(b.String()) {
		t.Error("the lanes are not those of a user and a client")
	}
}

func TestSequenceInBrowser(t *testing.T) {
	t.Parallel()
	webtest.Run(t, func() http.Handler { return webtest.Pages{"/": renamePage(t, 50, 2*time.Second)} }, "testdata/sequence.test.js")
}
