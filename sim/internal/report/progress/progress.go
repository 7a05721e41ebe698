// Package progress keeps a search from being silent. A goroutine of its own says now and then how far the search is, also
// in the middle of a run, and once why its runs are slow.
package progress

import (
	"fmt"
	"os"
	"sync"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/scenario"
)

const (
	// Every is how long a search stays silent at first. Later it is silent for half of its age, up to rarest: a CI service may
	// end a job that prints nothing for ten minutes.
	Every  = 10 * time.Second
	rarest = 5 * time.Minute

	// staleAfter is the age at which a Stage is computed again, which may take a pass over a long search plan.
	staleAfter = 200 * time.Millisecond

	// longRun is the real time from which on a line says how far the run in flight is.
	longRun = 2 * time.Second
)

// A Stage says how far a search is.
type Stage struct {
	Text     string
	RunsLeft int       // an estimate; 0: unknown
	RunsDone int       // if not 0, RunsLeft counts as it does: without the reruns that the Meter counts too
	IsLeast  bool      // RunsLeft is a lower bound
	Ends     time.Time // at the latest; zero: no limit. With RunsLeft, it is the deadline of go test
}

// Extrapolated returns the stage of a job that has taken some runs for done of its parts. Each part takes at least one run.
func Extrapolated(text string, runs, done, all int) Stage {
	if done == 0 {
		return Stage{Text: text, RunsLeft: all, IsLeast: true}
	}
	return Stage{Text: text, RunsLeft: max(runs, done) * (all - done) / done}
}

// A Meter prints the progress of one search. The methods of a nil Meter do nothing.
type Meter struct {
	due    time.Time // when its goroutine next has something to do
	isWarm bool      // half of the time until the first line has passed

	print         func(line string)
	verb          string
	began         time.Time
	cpuTime       func() time.Duration // of the process, since began
	gauge         config.Gauge
	stop, done    chan struct{}
	hasPrintedWhy bool // only the Meter's goroutine uses it

	mu       sync.Mutex
	describe func() Stage
	stagedAt time.Time
	state
}

// A state is what the goroutine of the search tells that of the Meter.
type state struct {
	stage    Stage
	runs     int            // that have ended
	lastEnd  time.Time      // of those
	runBegan time.Time      // zero between runs
	until    clock.Duration // of the latest run
	request  frequent       // of the last run that has ended

	hasFixedSpace bool // see SetFixedSpace
}

// IsOff reports whether the user wants no line that depends on the speed of the machine, as when a script compares the output.
func IsOff() bool { return os.Getenv("DRIFTLOCK_PROGRESS") == "0" }

// Start returns a Meter that calls print from another goroutine, until Stop. The verb is one such as "searching". Start returns
// nil if progress lines are off.
func Start(verb string, print func(line string)) *Meter {
	if IsOff() {
		return nil
	}
	before := processTime()
	return start(verb, print, func() time.Duration { return processTime() - before })
}

func start(verb string, print func(line string), cpuTime func() time.Duration) *Meter {
	m := &Meter{print: print, began: time.Now(), cpuTime: cpuTime}
	m.due = m.began.Add(Every / 2)
	m.Resume(verb)
	return m
}

// Resume starts a Meter again that has been stopped, with the same verb or another.
func (m *Meter) Resume(verb string) {
	if m != nil {
		m.verb = verb
		m.stop, m.done = make(chan struct{}), make(chan struct{})
		go m.speak()
	}
}

// SetFixedSpace says whether the user is unable to change the space, as in a suite.
func (m *Meter) SetFixedSpace(isFixed bool) {
	if m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.hasFixedSpace = isFixed
	}
}

// Stop returns when the last line is printed.
func (m *Meter) Stop() {
	if m != nil {
		close(m.stop)
		<-m.done
		m.stop = nil
	}
}

// Pause stops a Meter, unless it is stopped, until the result is called. That may be called again after a further Pause.
func (m *Meter) Pause() (resume func()) {
	if m == nil || m.stop == nil {
		return func() {}
	}
	m.Stop()
	return func() { m.Resume(m.verb) }
}

// Follow makes describe the source of the stage, until the result is called. Only the goroutines of the search call describe,
// between their runs.
func (m *Meter) Follow(describe func() Stage) (restore func()) {
	if m == nil {
		return func() {}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.describe
	m.describe, m.stage = describe, Stage{}
	if describe != nil {
		m.stage = describe()
	}
	return func() { m.Follow(before) }
}

// Show is Follow for a stage that does not change.
func (m *Meter) Show(stage Stage) (restore func()) { return m.Follow(func() Stage { return stage }) }

// BeginRun notes that a run begins, and returns the gauge for it.
func (m *Meter) BeginRun(sc *scenario.Scenario) *config.Gauge {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.runBegan, m.until = time.Now(), sc.Until
	if m.describe != nil && m.runBegan.Sub(m.stagedAt) > staleAfter {
		m.stage, m.stagedAt = m.describe(), m.runBegan
	}
	return &m.gauge
}

// EndRun notes the end of a run. The history may be nil.
func (m *Meter) EndRun(h *history.History) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.runs, m.lastEnd, m.runBegan = m.runs+1, time.Now(), time.Time{}
	if h != nil && m.gauge.WantsBusiest.Load() {
		m.request = mostFrequent(h)
	}
	m.gauge.EndRun()
}

func (m *Meter) speak() {
	defer close(m.done)
	for m.sleep(time.Until(m.due)) {
		if !m.isWarm { // a short search does not pay for the gauge
			m.gauge.WantsBusiest.Store(true)
			m.isWarm, m.due = true, time.Now().Add(Every/2)
			continue
		}
		m.due = time.Now().Add(min(max(Every, time.Since(m.began)/2), rarest))
		m.mu.Lock()
		now := m.state
		m.mu.Unlock()
		perRun := m.timeOfRun(now)
		m.print(m.line(now, perRun))
		if cost := m.withoutWaiting(perRun); !m.hasPrintedWhy && cost >= slowRun {
			m.hasPrintedWhy = true
			m.print(m.whySlow(now, cost))
			m.gauge.WantsBusiest.Store(false)
		}
	}
}

// sleep returns false as soon as the Meter is stopped.
func (m *Meter) sleep(d time.Duration) bool {
	select {
	case <-m.stop:
		return false
	case <-time.After(d):
		return true
	}
}

// timeOfRun returns the mean real time of a run, or 0. Until one has ended, it extrapolates the first.
func (m *Meter) timeOfRun(s state) time.Duration {
	if s.runs > 0 && (s.runBegan.IsZero() || time.Since(s.runBegan) < longRun) {
		return s.lastEnd.Sub(m.began) / time.Duration(s.runs)
	}
	if s.runBegan.IsZero() {
		return 0
	}
	const longest = 1000 * time.Hour
	spent := time.Since(s.runBegan)
	if reached := m.gauge.Now(); reached > 0 && s.runs == 0 {
		return time.Duration(min(float64(spent)*max(1, float64(s.until)/float64(reached)), float64(longest)))
	}
	return time.Since(m.began) / time.Duration(s.runs+1)
}

func (m *Meter) line(s state, perRun time.Duration) string {
	text := fmt.Sprintf("still %s after %v", m.verb, time.Since(m.began).Round(time.Second))
	if s.stage.Text != "" {
		text += ": " + s.stage.Text
	}
	if reached := m.gauge.Now(); reached > 0 && !s.runBegan.IsZero() && time.Since(s.runBegan) >= longRun {
		text += fmt.Sprintf("; this run is at %s of %s", rough(time.Duration(reached)), arith.Span(s.until))
	}
	if done := s.stage.RunsDone; done > 0 && s.runs > done {
		perRun = perRun * time.Duration(s.runs) / time.Duration(done)
	}
	return text + timeLeft(s.stage, perRun)
}

// timeLeft returns the last clause of a line, or "".
func timeLeft(stage Stage, perRun time.Duration) string {
	const longest = 10_000 * time.Hour
	left := time.Duration(min(float64(perRun)*float64(stage.RunsLeft), float64(longest)))
	limit, bound := time.Until(stage.Ends), "about"
	if stage.IsLeast {
		bound = "at least"
	}
	seconds := func(d time.Duration) string { return rough(max(d, time.Second)) }
	switch {
	case left == 0 && limit > 0:
		return "; at most " + seconds(limit) + " to go"
	case left == 0:
		return ""
	case limit > 0 && limit < left:
		return fmt.Sprintf("; %s %s to go, but -timeout leaves %s", bound, seconds(left), seconds(limit))
	}
	return fmt.Sprintf("; %s %s to go", bound, seconds(left))
}

// rough writes a duration with about two digits.
func rough(d time.Duration) string {
	for _, unit := range []time.Duration{time.Hour, time.Minute, time.Second, time.Millisecond, time.Microsecond} {
		if d >= 3*unit {
			return arith.Span(clock.Duration(d.Round(unit)))
		}
		if unit == time.Second && d >= unit {
			return d.Round(unit / 10).String()
		}
	}
	return d.String()
}
