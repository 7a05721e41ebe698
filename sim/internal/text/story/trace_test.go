package story_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/text/story"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func TestFiltersSelectPartOfTheWholeTrace(t *testing.T) {
	t.Parallel()
	h, v := run(t, "testdata/slewed-nodes.json", nil)
	for filter, keep := range map[story.Filter]func(story.Line) bool{
		{}: func(l story.Line) bool { return !l.Detail },
		{From: 9 * time.Second, Until: 9500 * time.Millisecond, All: true}: func(l story.Line) bool {
			return 9e9 <= l.At && l.At <= 9.5e9
		},
		{FirstStep: 40, LastStep: 45, All: true}: func(l story.Line) bool {
			if l.Step == 0 {
				return h.Event(40).At <= l.At && l.At <= h.Event(45).At
			}
			return 40 <= l.Step && l.Step <= 45
		},
		{FirstStep: h.Len() + 1}: func(story.Line) bool { return false },
	} {
		want := slices.DeleteFunc(slices.Collect(story.Select(h, v, story.Filter{All: true})), func(l story.Line) bool { return !keep(l) })
		if got := slices.Collect(story.Select(h, v, filter)); !slices.Equal(got, want) {
			t.Errorf("%+v selects\n%v, want\n%v", filter, got, want)
		}
	}
}

func TestTraceNamesThePauseBeforeALateGrant(t *testing.T) {
	t.Parallel()
	h, v := run(t, "testdata/slewed-nodes.json", nil)
	grant := slices.IndexFunc(h.All, func(e history.Event) bool { return e.Kind == history.Granted })
	h.Closed = false // a closed history takes no new text
	h.All[grant].Note = h.Number(event.LateNote(time.Microsecond))
	const want = "of its own clock: the lock returned this result before a pause of 1µs"
	if !slices.ContainsFunc(slices.Collect(story.Select(h, v, story.Filter{All: true})), func(l story.Line) bool { return strings.Contains(l.Text, want) }) {
		t.Errorf("no line of the trace has %q", want)
	}
}

func TestTraceHidesAnExtendThatOnlyRepeatsTheLast(t *testing.T) {
	t.Parallel()
	h, v := run(t, "testdata/stepped-node.json", nil)
	extends := func() (n int) {
		for l := range story.Select(h, v, story.Filter{}) {
			n += strings.Count(l.Text, "extends its lock")
		}
		return n
	}
	before := extends()
	i := slices.IndexFunc(h.All, func(e history.Event) bool { return e.Kind == history.Extended })
	h.All = slices.Insert(h.All, i, h.All[i])
	if after := extends(); before == 0 || after != before {
		t.Errorf("the trace had %d extends, and has %d", before, after)
	}
}

// Of a named key, the simulator knows when it expires, but not when its holder stops relying on it.
func TestTraceDoesNotGuessWhenTrustEnds(t *testing.T) {
	h, err := world.Run(scenario.Plain(1, 1), simtest.InBubble(t), simtest.LockKeys("k"), sim.Do(func(p *sim.Process) {
		simredis.Client(p, "A").SetNX(p.Context(), "k", "owner", time.Second)
		p.Sleep(2 * time.Second)
	}))
	if err != nil {
		t.Fatal(err)
	}
	var trace string
	for l := range story.Select(h, verdict.Check(h), story.Filter{}) {
		trace += l.Text + "\n"
	}
	if !strings.Contains(trace, "is gone from A: expired") || strings.Contains(trace, "no longer trusts") {
		t.Errorf("want the end of the key, and no end of trust:\n%s", trace)
	}
}
