package judge

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/internal/model/callsite"
	"driftlock/sim/scenario"
)

// timers has, by their line, the long timers that the code has set. The search does not run until they fire, because a
// watchdog looks the same as a job.
type timers struct {
	byLine  map[string]timerSite
	longest clock.Duration // of the runs
}

type timerSite struct {
	wait    time.Duration
	due     int64 // the earliest true time
	own     bool  // the user's code has set it, and no library
	unfired bool  // one was still pending at the end of a run
}

func (t *timers) add(o *Outcome) {
	t.longest = max(t.longest, o.Scenario.Until)
	for _, timer := range o.notes.Timers {
		if t.byLine == nil {
			t.byLine = map[string]timerSite{}
		}
		line, own := callsite.Origin(timer.Stack.Frames())
		site, known := t.byLine[line]
		if !known || timer.Due < site.due {
			site.wait, site.due = timer.Wait, timer.Due
		}
		site.own, site.unfired = own, site.unfired || timer.Unfired
		t.byLine[line] = site
	}
}

// unfired names the timers that no run has reached, and the Length that would. Those of libraries count only if the code
// has done nothing else, because many keep one for their connections.
func (t *timers) unfired(isIdle bool) (texts []string) {
	for _, line := range slices.Sorted(maps.Keys(t.byLine)) {
		if site := t.byLine[line]; site.unfired && site.due > int64(t.longest) && (site.own || isIdle) && line != "" {
			length := roundUp(clock.Duration(site.due) + clock.Duration(site.wait/50)) // on a clock that may be slow
			if length > scenario.MaxSpan/2 || length < 0 {
				continue // it stands for "never"
			}
			texts = append(texts, fmt.Sprintf("the timer of %s at %s, which never fired: Length(%s) on the space reaches it",
				scenario.Span(clock.Duration(site.wait)), line, literal(length)))
		}
	}
	return texts
}
