package tune

import (
	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/search"
	"driftlock/sim/space"
	"fmt"
	"strings"
	"sync"
)

// A Trial is how often something broke with one drift factor.
type Trial struct {
	Factor Factor
	Runs   int
	Broken int
}

// Try runs the lock in the simulator with several drift factors: 0, parts of the one that is
// needed, that one, and last the one to use. Each has the same runs, in which clocks gain or
// lose up to Shift during a lock, and are often at that limit.
func (a Answer) Try(runs int) ([]Trial, error) {
	trials := []Trial{{Factor: 0}, {Factor: a.Needed / 4}, {Factor: a.Needed / 2}, {Factor: a.Needed * 3 / 4}, {Factor: a.Needed}}
	if a.Factor > a.Needed {
		trials = append(trials, Trial{Factor: a.Factor})
	}
	errs := make([]error, len(trials))
	var wait sync.WaitGroup
	for i := range trials {
		trials[i].Runs = runs
		wait.Go(func() { trials[i].Broken, errs[i] = a.broken(trials[i].Factor, runs) })
	}
	wait.Wait()
	for _, err := range errs {
		if err != nil {
			return nil, err
		}
	}
	return trials, nil
}

// broken counts the runs in which the lock breaks a promise.
func (a Answer) broken(f Factor, runs int) (n int, err error) {
	drift := clock.Drift(redlock.DriftFactor(a.TTL, a.Shift))
	clocks := space.Drift(drift).TTL(a.TTL).Factor(f.String())
	if err := clocks.Check(); err != nil {
		return 0, err
	}
	r := search.NewRunner()
	defer r.Close()
	for seed := range uint64(runs) {
		sc := space.Generate(clocks, seed)
		sc.Lock.Buffer = clock.Duration(redlock.DefaultDriftBuffer)
		if _, err := r.Run(sc); err != nil {
			return 0, fmt.Errorf("seed %d: %w", seed, err)
		}
		if !r.Check().OK() {
			n++
		}
	}
	return n, nil
}

// Curve draws how often something broke with each factor.
func Curve(trials []Trial) string {
	var b strings.Builder
	b.WriteString("  factor      runs with a violation\n")
	for _, t := range trials {
		bar := strings.Repeat("█", (t.Broken*40+t.Runs-1)/t.Runs)
		fmt.Fprintf(&b, "  %-10v  %5.1f %%  %s\n", t.Factor, 100*float64(t.Broken)/float64(t.Runs), bar)
	}
	return b.String()
}
