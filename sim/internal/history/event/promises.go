package event

import (
	"time"

	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

const promises kinds = 1 << history.Promised

// Voter returns the place of the machine that makes a promise: see scenario.Scenario.Place.
func Voter(sc *scenario.Scenario, e *history.Event) int {
	if promises.must(e).Client < 0 {
		return int(e.Node)
	}
	return sc.PlaceOf(int(e.Client))
}

// PromisedUntil returns the reading of the voter's clock at which a promise ends.
func PromisedUntil(e *history.Event) int64 { return max(promises.must(e).Value, e.Local) }

// PromisedFor returns how long a promise lasts on the voter's clock, or 0 if it only ends the last one.
func PromisedFor(e *history.Event) time.Duration {
	return time.Duration(min(uint64(PromisedUntil(e)-e.Local), uint64(scenario.MaxSpan)))
}
