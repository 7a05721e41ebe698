package margin

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

const (
	holder, rival = 0, 1

	granted = 1 * ms  // when the holder gets its lease
	works   = 2 * sec // for how long a client works at most
)

// A fakeLease is a Testbed that calculates each history, so the right result of a bisection is known.
type fakeLease struct {
	Testbed // a trial needs none of its other methods

	expires  clock.Duration // from then on, a rival gets the lease
	lag      clock.Duration // from a rival's request until its work
	retry    clock.Duration // a rival that is refused asks again after so long; 0: it gives up
	deadline clock.Duration // the holder does no work after it

	checks clock.Duration // when the holder looks at its deadline, unless it is paused
	runs   int
}

func (f *fakeLease) Status() target.Status { return target.Searching }

func (f *fakeLease) Probe(sc scenario.Scenario, _ rules.Excuse) *outcome.Outcome { return f.Try(sc) }

func (f *fakeLease) Try(sc scenario.Scenario) *outcome.Outcome {
	f.runs++
	h := &history.History{}
	h.Reset(&sc)
	section := func(client int16, from, until clock.Duration) {
		h.Add(&history.Event{At: int64(from), Kind: history.Entered, Client: client, Key: h.Number("export")})
		h.Add(&history.Event{At: int64(until), Kind: history.Left, Client: client, Key: h.Number("export")})
	}
	if begins := awake(&sc, holder, f.checks); begins < f.deadline {
		section(holder, begins, min(begins+works, f.deadline))
	}
	asks := awake(&sc, rival, sc.Clients[rival].Start)
	for f.retry > 0 && asks < f.expires {
		asks = awake(&sc, rival, asks+f.retry)
	}
	if asks >= f.expires {
		section(rival, asks+f.lag, asks+f.lag+works)
	}
	return &outcome.Outcome{Scenario: sc, History: h}
}

// awake returns when a client does what is due at some time.
func awake(sc *scenario.Scenario, client int, due clock.Duration) clock.Duration {
	for _, f := range sc.Faults {
		if f.Kind == fault.Pause && f.On == sc.Clients[client].Name && f.At <= due {
			due = max(due, f.At+f.For)
		}
	}
	return due
}

// cutOff returns the search at the grant of a lease of about 10 s, and its trial without delays.
func (f *fakeLease) cutOff(t *testing.T) (*trialRunner, trialResult) {
	t.Helper()
	sp := space.Service().TTL(10*time.Second).Clients(2, 2)
	sc := space.Draw(sp, lowest{})
	export := workMatcher{WorkKind: target.WorkKind{Work: target.Work{Name: "export", IsSection: true}}}
	rivals := []int{rival}
	e := &trialRunner{
		env:      newEnv(f, Config{Space: sp, Options: &config.Config{}}),
		baseline: &baseline{sc: sc, work: export, holder: holder, alone: true, rivals: rivals, lateStarters: rivals},
		cutPoint: cutPoint{lastAnswered: granted},
		scale:    10 * sec,
	}
	f.checks = e.cut() + e.connectTime()
	plain := e.runTrial("", trial{rival: unmovedRivals})
	if plain.holderExits() != f.checks+works || plain.rivalEnters != never {
		t.Fatalf("the trial without delays shows %+v", plain)
	}
	return e, plain
}

// lowest draws a scenario without faults.
type lowest struct{}

func (lowest) Int(_ string, low, _ int64) int64 { return low }

// halvings is how many trials narrow 20 s down to the precision.
const halvings = 17

func TestBisectionFindsTheEarliestRival(t *testing.T) {
	for name, c := range map[string]struct {
		lease    fakeLease
		guesses  []clock.Duration
		mostRuns int
	}{
		"no guess":           {fakeLease{expires: 9951 * ms}, nil, 2 + halvings},
		"a right guess":      {fakeLease{expires: 9951 * ms}, []clock.Duration{9950 * ms}, 6},
		"a wrong guess":      {fakeLease{expires: 3217 * ms}, []clock.Duration{10 * sec}, 4 + halvings},
		"a slow rival":       {fakeLease{expires: 9951 * ms, lag: 700 * ms}, nil, 3 * halvings}, // it is also paused and woken,
		"a rival that polls": {fakeLease{expires: 9951 * ms, retry: 3 * sec}, nil, 2 + halvings},
	} {
		t.Run(name, func(t *testing.T) {
			f := c.lease
			f.deadline = 3 * sec
			e, plain := f.cutOff(t)
			got := rivalSearch{e}.findEntryAfter(plain, c.guesses)
			if late := got.rivalEnters - f.expires - f.lag; late < 0 || late > precision {
				t.Errorf("the rival begins at %v, want %v", got.rivalEnters, f.expires+f.lag)
			}
			if wantsPrompt := f.lag == 0; got.isPrompt != wantsPrompt || !got.isAtExpiry {
				t.Errorf("isPrompt is %v and isAtExpiry %v, want %v and true", got.isPrompt, got.isAtExpiry, wantsPrompt)
			}
			if f.runs > c.mostRuns {
				t.Errorf("it took %d runs, want at most %d", f.runs, c.mostRuns)
			}
		})
	}
}

func TestNoRivalGetsALeaseThatNeverExpires(t *testing.T) {
	e, plain := (&fakeLease{expires: never, deadline: never}).cutOff(t)
	if got := (rivalSearch{e}).findEntryAfter(plain, nil); got.rivalEnters != never || got.isAtExpiry {
		t.Errorf("got %+v, want no rival", got)
	}
}

func TestBisectionFindsTheHoldersDeadline(t *testing.T) {
	for _, deadline := range []clock.Duration{2500 * ms, 9045 * ms, 14 * sec} {
		f := fakeLease{expires: 9951 * ms, deadline: deadline}
		e, plain := f.cutOff(t)
		if got := (holderSearch{e}).findLatestExit(plain); got.holderExits() < deadline-precision || !got.hasDeadline {
			t.Errorf("work ends at %v, hasDeadline is %v: want a deadline at %v", got.holderExits(), got.hasDeadline, deadline)
		}
		if early := deadline - e.cut() - e.deadline; early < 0 || early > precision+instant {
			t.Errorf("the longest pause ends at %v, want %v", e.cut()+e.deadline, deadline)
		}
		if most := 7 + halvings; f.runs > most {
			t.Errorf("it took %d runs, want at most %d", f.runs, most)
		}
	}
}

// A pause after which the holder always works comes after its last check, so it must not count against the margin.
func TestPauseShowsNothingWithoutADeadline(t *testing.T) {
	e, plain := (&fakeLease{expires: 9951 * ms, deadline: never}).cutOff(t)
	if got := (holderSearch{e}).findLatestExit(plain); got.hasDeadline || got.pause() != nil {
		t.Errorf("got %+v, want the trial without a pause, and no deadline", got)
	}
}
