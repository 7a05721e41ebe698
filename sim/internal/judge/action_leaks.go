package judge

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
)

// This file finds goroutines that each call of an action leaves behind. A pool that starts a worker for each task looks the same
// until it is full, so a flood of probes distinguishes the two.

// floodProbes is the number of rounds in that flood. A pool that grows beyond it, although its workers are idle, counts as a leak.
const floodProbes = 300

// endlessPiles has, by the line at which goroutines wait, whether they have kept piling up in a flood of probes.
type endlessPiles map[string]bool

// leftByActions finds the leaks of a run with probes.
func (t trial) leftByActions(o *outcome.Outcome) (all []outcome.Finding) {
	for _, pile := range GrowingPiles(o) {
		f := t.waitAt(o, rules.GoroutineLeak, pile.Trace)
		if _, isKnown := t.endlessPiles[f.Line]; !isKnown {
			t.flood(o)
		}
		if t.endlessPiles[f.Line] {
			f.Text = fmt.Sprintf("each call of an action leaves a goroutine behind at %s, and their number still grows after %d calls",
				f.Line, floodProbes)
			f.Advice = "close or cancel what the action opens, such as a subscription, a response body or a context"
			if pile.Sends {
				f.Advice = adviceForSend
			}
			all = append(all, f)
		}
	}
	return all
}

// flood learns which piles of a run have no limit.
func (t trial) flood(o *outcome.Outcome) {
	var round clock.Duration // the longest that a process has taken for its first
	took := map[inputs.Process]clock.Duration{}
	for _, step := range o.Notes.Inputs.Finished() {
		if step.Round == 1 {
			took[step.Process] += step.Ended - step.Began + clock.Duration(20*time.Millisecond)
			round = max(round, took[step.Process])
		}
	}
	sc := WithRecovery(o.Scenario, 2*floodProbes*round)
	sc.Service.Probes, sc.Service.FailsOn = floodProbes, ""
	for _, pile := range GrowingPiles(o) {
		t.endlessPiles[pile.Line()] = false
	}
	for _, pile := range GrowingPiles(t.run(sc)) {
		t.endlessPiles[pile.Line()] = true
	}
}

// GrowingPiles returns the goroutines that have piled up from the first round of probes to the last, at least one for each
// call of some action.
func GrowingPiles(o *outcome.Outcome) []notes.Pile {
	if len(o.Notes.Waits.Piles) == 0 {
		return nil
	}
	var firstRoundEnds, lastRoundBegins clock.Duration
	calls, lastRound := map[string]int{}, 0
	for _, step := range o.Notes.Inputs.Finished() {
		if step.Round == 0 || step.Ended >= o.Scenario.Until {
			continue
		}
		calls[step.Name]++
		if step.Round == 1 {
			firstRoundEnds = max(firstRoundEnds, step.Ended)
		}
		if step.Round > lastRound {
			lastRound, lastRoundBegins = step.Round, step.Began
		}
	}
	if len(calls) == 0 {
		return nil
	}
	fewest := slices.Min(slices.Collect(maps.Values(calls)))
	return slices.DeleteFunc(slices.Clone(o.Notes.Waits.Piles), func(pile notes.Pile) bool {
		return pile.Count < fewest || pile.First > int64(firstRoundEnds) || pile.Last < int64(lastRoundBegins)
	})
}
