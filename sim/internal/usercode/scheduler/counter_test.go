//go:build go1.28

package scheduler

import (
	"runtime"
	"sync"
	"testing"
)

func TestCounter(t *testing.T) {
	var counter sync.Counter[float64]
	counter.Add(1)
	simulate(t, 1, func() {
		counter.Add(2)
		equal(t, "the sum on a machine", counter.Value(), 3)
	})
	equal(t, "the sum after the run", counter.Value(), 3)

	// With one real processor, the machine would add to the cell that the test has filled, and its 1 would be rounded away.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var rounded sync.Counter[float64]
	rounded.Add(1e100)
	simulate(t, 1, func() { rounded.Add(1) })
	rounded.Add(-1e100)
	equal(t, "what the machine has added", rounded.Value(), 1)
}
