package story_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/report/story"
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
		isSame := func(got, want story.Line) bool {
			if head, _, ok := strings.Cut(want.Text, ": redlock: release"); ok && !filter.All { // only All has the whole error
				got.Text, want.Text = got.Text[:min(len(got.Text), len(head))], head
			}
			return got == want
		}
		if got := slices.Collect(story.Select(h, v, filter)); !slices.EqualFunc(got, want, isSame) {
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

func TestKeyWithoutTTLNeverExpires(t *testing.T) {
	t.Parallel()
	h, v := run(t, "../../generate/catalog/doc-eternal-lock.json", nil)
	lines := slices.Collect(story.Select(h, v, story.Filter{All: true}))
	if last := lines[len(lines)-1]; last.At > h.End {
		t.Errorf("the run ends at %d, and its trace with %+v", h.End, last)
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

func TestWholeTraceKeepsAStepApartFromALongTime(t *testing.T) {
	t.Parallel()
	h, v := run(t, "testdata/slewed-nodes.json", nil)
	for len(h.All) < 100_000 {
		h.All = append(h.All, history.Event{Kind: history.Over, At: int64(24 * time.Hour), Client: -1, Node: -1})
	}
	var text strings.Builder
	err := story.Trace(&text, h, v, story.Filter{All: true, FirstStep: h.Len()})
	if err != nil || !strings.Contains(text.String(), "#100000 86400.000000000 ") {
		t.Errorf("got %q, and the error %v", text.String(), err)
	}
}
