package simtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"driftlock/internal/harness/judge"
	"driftlock/sim"
)

// progressEvery is how long a search stays silent.
const progressEvery = 10 * time.Second

// A progress prints how far a long search has got.
type progress struct {
	print       func(line string)
	covered     *judge.Coverage
	began, next time.Time
	failure     string // that is being shrunk
	hasWorkers  bool   // whose runs it does not count
}

func newProgress(t *testing.T, covered *judge.Coverage, hasWorkers bool) *progress {
	now := time.Now()
	say := func(line string) { announce(t, line) }
	return &progress{print: say, covered: covered, began: now, next: now.Add(progressEvery), hasWorkers: hasWorkers}
}

func (p *progress) beforeRun(sim.Scenario) {
	now := time.Now()
	if now.Before(p.next) {
		return
	}
	p.next = now.Add(progressEvery)
	doing := fmt.Sprintf("%d aimed runs and %d random scenarios have passed", p.covered.AimedRuns(), p.covered.Runs)
	if done, all := p.covered.Ledger.Progress(); done < all {
		doing = fmt.Sprintf("%d of %d aimed faults and margins are done, in %d runs", done, all, p.covered.AimedRuns())
	}
	if p.hasWorkers {
		doing = "in this process alone, " + doing
	}
	if p.failure != "" {
		doing = "shrinking and explaining: " + p.failure
	}
	p.print(fmt.Sprintf("still searching after %v: %s", now.Sub(p.began).Round(time.Second), doing))
}

// found notes a failure, or with "" that it is dealt with. After a long search it says so at once, because shrinking may take as long again.
func (p *progress) found(headline string) {
	p.failure, _, _ = strings.Cut(headline, "\n")
	if headline != "" && time.Since(p.began) > progressEvery {
		p.next = time.Time{}
	}
}
