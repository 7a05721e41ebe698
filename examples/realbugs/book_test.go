package realbugs

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"driftlock/sim"
)

// A book has the jobs of one run.
type book struct {
	mu       sync.Mutex
	enqueued []string
	finished map[string]bool
}

// bookOf returns the book that all clients share. In the end, each accepted job must be done.
func bookOf(p *sim.Process) *book {
	b := p.Shared("jobs", func() any { return &book{finished: map[string]bool{}} }).(*book)
	p.Eventually("each accepted job is done", b.check)
	return b
}

// acceptedInAll counts the jobs of all runs.
var acceptedInAll atomic.Int64

// needsJobs fails a test that has passed only because no job was ever accepted.
func needsJobs(t *testing.T) {
	before := acceptedInAll.Load()
	t.Cleanup(func() {
		if acceptedInAll.Load() == before {
			t.Error("no job was accepted")
		}
	})
}

func (b *book) accepted(id string) {
	acceptedInAll.Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.enqueued = append(b.enqueued, id)
}

func (b *book) done(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.finished[id] = true
}

func (b *book) check() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, id := range b.enqueued {
		if !b.finished[id] {
			return fmt.Errorf("job %d of %d is not", i+1, len(b.enqueued))
		}
	}
	return nil
}
