//go:build go1.28

package bubble_test

import (
	"sync"
	"testing"

	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
)

// Counter.Add does not synchronize its callers, so it must not order them for the race detector.
func TestRaceBesideCounterIsFound(t *testing.T) {
	machines.Need(t)
	needRaceDetector(t)
	var counter sync.Counter[int64]
	racy := func(count *int) {
		counter.Add(1)
		*count++
		counter.Add(1)
	}
	child.Fails(t, func() { runTwice(t, racy) }, `DATA RACE \w+ at \S+ by goroutine \d+: \S+TestRaceBesideCounter`)
}
