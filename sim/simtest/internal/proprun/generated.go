package proprun

import (
	"reflect"
	"slices"
	"sync"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest/internal/reporting"
)

// Run gets only a scenario. But to draw it again with another TTL, it needs the choices from which Scenarios has made it.
// And a pause that a generator has made excuses two holders, whereas one that the test has written doesn't. So the
// generators keep a log.

// A generatedLog has what the generators Scenarios and Faults have returned in one test.
type generatedLog struct {
	mu        sync.Mutex
	scenarios []origin         // the last ones
	faults    map[faultID]bool // of the current case
}

func (l *generatedLog) addScenario(d recipe, sc sim.Scenario) {
	const kept = 8 // a case may draw several scenarios before it runs one
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scenarios = append(l.scenarios, origin{recipe: d, drawn: sc.Clone()})
	l.scenarios = l.scenarios[max(0, len(l.scenarios)-kept):]
}

// find returns a copy of what the log has about a scenario, or nil if it does not come from Scenarios.
func (l *generatedLog) find(sc sim.Scenario) *origin {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range slices.Backward(l.scenarios) {
		if sc.Source == drawnSource && o.drawn.Seed == sc.Seed {
			return &o
		}
	}
	return nil
}

// originOf is find for a scenario that the test passes to Run. It adds the fields that the test has changed to all.
func (l *generatedLog) originOf(sc sim.Scenario, all edits) *origin {
	o := l.find(sc)
	if o != nil {
		o.given, o.edits = sc.Clone(), all
		all.note("", reflect.ValueOf(o.drawn), reflect.ValueOf(o.given))
	}
	return o
}

// A faultID tells a generated fault from a written one, even if the test has changed its length.
type faultID struct {
	kind, on string
	at       clock.Duration
}

func idOf(f scenario.Fault) faultID { return faultID{f.Kind, f.On, f.At} }

// RememberFaults is called with the result of simtest.Faults.
func (test *Test) RememberFaults(faults []scenario.Fault) {
	l := &test.generated
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.faults == nil {
		l.faults = map[faultID]bool{}
	}
	for _, f := range faults {
		l.faults[idOf(f)] = true
	}
}

func (l *generatedLog) hasFault(f scenario.Fault) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.faults[idOf(f)]
}

// forgetFaults ends a case, so that its draws excuse no pause that a later case has written.
func (l *generatedLog) forgetFaults() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = nil
}

// withStrictPauses takes the excuse from the pauses that a test has written: those that neither Scenarios nor Faults
// has generated. It leaves a scenario alone that comes from elsewhere, as from a file.
func (l *generatedLog) withStrictPauses(sc sim.Scenario) sim.Scenario {
	from := l.find(sc)
	if from == nil && !space.IsByHand(&sc) {
		return sc
	}
	var drawn sim.Scenario
	if from != nil {
		drawn = from.drawn
	}
	isDrawn := func(f scenario.Fault) bool {
		isSame := func(d scenario.Fault) bool { return idOf(d) == idOf(f) }
		return slices.ContainsFunc(drawn.Faults, isSame) || l.hasFault(f)
	}
	return space.WithStrictPauses(sc.Clone(), isDrawn, drawn.Aimed)
}

// writtenScenario returns the scenario of a failed run, with the faults that the test has written by hand into the scenario
// that it has given to Run. It returns nil if the test has neither built nor edited that. The origin may be nil.
func writtenScenario(given sim.Scenario, from *origin, failed sim.Scenario) *reporting.WrittenScenario {
	var drawn sim.Scenario
	if from != nil {
		drawn = from.drawn
	}
	isWritten := space.IsByHand(&given) || from != nil && !reflect.DeepEqual(drawn, from.given)
	if !isWritten {
		return nil
	}
	isDrawn := func(f scenario.Fault) bool { return slices.Contains(drawn.Faults, f) }
	return &reporting.WrittenScenario{Scenario: failed, Faults: slices.DeleteFunc(slices.Clone(given.Faults), isDrawn)}
}
