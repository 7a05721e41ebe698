package check_test

import (
	"encoding/json/v2"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// numberedCalls calls Redis and a fake. Each call has an ID such as "call-c1-7".
func numberedCalls(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	for n := range 20 {
		id := fmt.Sprintf("call-%s-%d", p.Client(), n)
		ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
		if p.Rand("what", 2) == 0 {
			rdb.Incr(ctx, id)
		} else {
			sim.Call(ctx, p, "A", id, func(time.Time) (int, error) { return n, nil })
		}
		cancel()
		p.Sleep(time.Duration(p.Rand("gap", 3)) * time.Millisecond)
	}
}

var (
	callInTrace    = regexp.MustCompile(`(call-c\d+-\d+) → (in flight)?`)
	callInSequence = regexp.MustCompile(`<div class="row (?:round-trip|request|lost) .*<span class="text">[^<]*(call-c\d+-\d+)`)
)

// callsInLines returns the IDs of the calls in a trace, without the lines that only report a departure.
func callsInLines(lines []story.Line) (ids []string) {
	for _, line := range lines {
		if match := callInTrace.FindStringSubmatch(line.Text); match != nil && match[2] == "" {
			ids = append(ids, match[1])
		}
	}
	return ids
}

// callsInPage returns the IDs of the calls in the trace of a page, or in its sequence diagram.
func callsInPage(t *testing.T, text string) []string {
	_, data, _ := strings.Cut(text, `id="data">`)
	data, _, _ = strings.Cut(data, "</script>")
	var chart struct {
		Lines []story.Line `json:"lines"`
	}
	if err := json.Unmarshal([]byte(data), &chart); err != nil {
		t.Fatal(err)
	}
	ids := callsInLines(chart.Lines)
	for _, match := range callInSequence.FindAllStringSubmatch(text, -1) {
		ids = append(ids, match[1])
	}
	return ids
}

func TestPageListsCallsAsTheTraceDoes(t *testing.T) {
	t.Parallel()
	j, scenarios := newJudge(t, numberedCalls), simtest.Scenarios(sim.Service().Durable().TTL(time.Second))
	for seed := range 20 {
		o := j.Try(scenarios.Example(seed), judge.How{Inspect: true})
		want := callsInLines(slices.Collect(story.Select(o.History, o.Shown(), story.Filter{All: true})))
		for _, hasChart := range []bool{false, true} {
			options := report.Page(o, "", "", nil)
			options.Play = hasChart // otherwise a run without a lock gets a sequence diagram
			var b strings.Builder
			if err := page.HTML(&b, o.History, o.Shown(), options); err != nil {
				t.Fatal(err)
			}
			if got := callsInPage(t, b.String()); len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("seed %d, with a chart: %v: the page has\n%v\nand the trace\n%v", seed, hasChart, got, want)
			}
		}
	}
}
