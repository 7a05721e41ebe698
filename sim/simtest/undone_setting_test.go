package simtest_test

import (
	"os"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

func init() {
	subjects["undone"] = func(t *testing.T) {
		test := settingTest{undoneSpaces[os.Getenv("SPACE")], needsPeace, mustVisit}
		if allowed := os.Getenv("ALLOW"); allowed != "" {
			test.options = append(test.options, simtest.AllowWarnings(allowed))
		}
		settingCase{settingTest: test, isSearch: os.Getenv("PROPERTY") == ""}.run(t, false)
	}
}

// needsPeace fails if a request takes more than a second or fails, or if its wall clock is off by that much.
func needsPeace(p *sim.Process) {
	rdb := simredis.Client(p, "A")
	for range 100 {
		began := p.TrueTime()
		err := rdb.Ping(p.Context()).Err()
		if p.Sleep(time.Second) != nil {
			return
		}
		clockError := p.WallClock().Now().Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)) - p.TrueTime()
		if err != nil || p.TrueTime()-began > 2*time.Second || clockError.Abs() > time.Second {
			p.Fatalf("disturbed")
		}
		p.Reached("visited")
	}
}

// disturbances each break needsPeace.
var disturbances = map[string]func(sim.Space) sim.Space{
	"Drift":   func(sp sim.Space) sim.Space { return sp.Drift(20 * clock.Percent) },
	"Skew":    func(sp sim.Space) sim.Space { return sp.Skew(5 * time.Second) },
	"Offsets": func(sp sim.Space) sim.Space { return sp.Offsets(5 * time.Second) },
	"Latency": func(sp sim.Space) sim.Space { return sp.Latency(time.Second, time.Second) },
	"Loss":    func(sp sim.Space) sim.Space { return sp.Loss(0.3) },
	"Pauses":  func(sp sim.Space) sim.Space { return sp.Pauses(2*time.Second, 4*time.Second) },
	"With":    func(sp sim.Space) sim.Space { return sp.With("pause") },
}

var undoneSpaces = func() map[string]sim.Space {
	onlySteps := quiet.With("step")
	spaces := map[string]sim.Space{
		"both":     onlySteps.Skew(500 * time.Millisecond).Offsets(100 * time.Millisecond),
		"onlySkew": onlySteps.Skew(500 * time.Millisecond),
	}
	for method, disturb := range disturbances {
		spaces["CalmLast"+method], spaces["CalmFirst"+method] = disturb(sim.Service()).Calm(), disturb(quiet)
	}
	return spaces
}()

// The advice to call Calm first turns each false pass into a failure.
func TestSettingThatCalmHasRemovedIsNamed(t *testing.T) {
	for method := range disturbances {
		t.Run(method, func(t *testing.T) {
			d := quickDesk(t, "undone")
			const test = " $TEST -rapid.checks=30 -rapid.nofailfile"
			d.shell("SPACE=CalmLast"+method+test, `Call Calm first. \[unused-setting:`+method+`\]`, "status 0")
			d.shell("SPACE=CalmFirst"+method+test, "disturbed", "!did not have its effect", "status 1")
		})
	}
}

func TestFailureNamesAReplacedSkew(t *testing.T) {
	d := quickDesk(t, "undone")
	const test = " $TEST -rapid.checks=30 -rapid.nofailfile"
	const note = "Note: Skew did not have its effect: a later Offsets has replaced it"
	d.shell("SPACE=both"+test, "disturbed.*"+note, "status 1")
	d.shell("SPACE=both"+test+" -driftlock.workers=2", "disturbed.*"+note, "!"+note+".*"+note, "status 1")
	d.shell("SPACE=both PROPERTY=1"+test, "disturbed.*"+note, "status 1")
	d.shell("SPACE=both ALLOW=unused-setting:Skew"+test, "disturbed", "!"+note, "status 1")
	d.shell("SPACE=onlySkew"+test, "!did not have its effect", "status 0")
}
