package driftfactor

import (
	"fmt"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/spell"
)

// A Clock is a kind of clock, and how it is corrected. The zero Clock is any clock: it has no limits.
type Clock struct {
	Name  string
	About string
	Slew  clock.Drift   // how much faster or slower than true time it runs at most; 0: no known limit
	Jump  time.Duration // a larger error is corrected by a step; 0: none is
}

// oscillator is the drift of an ordinary quartz crystal. A daemon's fastest correction may add to it.
const oscillator clock.Drift = arith.Oscillator

// Clocks are the clocks that have a name. The limits are those of docs/reference/drift-math.md.
var Clocks = []Clock{
	{Name: "quartz", About: "nothing corrects it", Slew: oscillator},
	{Name: "chrony", About: "chrony on Linux, without makestep", Slew: 100_000*clock.PPM + oscillator},
	{Name: "chrony-limited", About: "chrony with maxslewrate 500 and maxdrift 500, without makestep",
		Slew: arith.LimitedChrony},
	{Name: "ntpd", About: "ntpd with disable kernel and tinker step 0", Slew: 500*clock.PPM + oscillator,
		Jump: 128 * time.Millisecond}, // unless Question.AnyError relies on "tinker step 0"
	{Name: "timesyncd", About: "systemd-timesyncd; it steps beyond 400ms", Jump: 400 * time.Millisecond},
}

// A setup is what must hold for a kind of clock to keep to its Slew, apart from the drift of its oscillator.
type setup struct {
	withoutSteps []string // these also rule out steps
	withSteps    []string // for a user who bounds the steps instead
	stockSteps   string   // a clause about the steps that it takes unless it is told otherwise
}

var setups = map[string]setup{
	"quartz": {
		withoutSteps: []string{"no time daemon or hypervisor sets a clock, or changes its speed"},
		withSteps:    []string{"no time daemon or hypervisor changes the speed of a clock"},
	},
	"chrony": {
		withoutSteps: []string{`chrony runs on Linux, without "makestep" (Debian has it) or "initstepslew"`, onlyStepAtBoot, noOtherSlew},
		withSteps:    []string{"chrony runs on Linux", noOtherSlew},
		stockSteps:   makestep,
	},
	"chrony-limited": {
		withoutSteps: []string{limitsChrony, `chrony.conf has neither "makestep" (Debian has it) nor "initstepslew"`, onlyStepAtBoot, noOtherSlew},
		withSteps:    []string{limitsChrony, noOtherSlew},
		stockSteps:   makestep,
	},
	"ntpd": {
		withoutSteps: []string{`ntp.conf has "disable kernel" and "tinker step 0"`, "nothing steps a clock once Redis or a client has started", noOtherSlew},
		withSteps:    []string{`ntp.conf has "disable kernel"`, noOtherSlew},
		stockSteps:   ", not even by ntpd",
	},
}

const limitsChrony = `chrony.conf has "maxslewrate 500" and "maxdrift 500"`

// noOtherSlew is needed because a daemon's settings limit only that daemon's corrections.
const noOtherSlew = "no other program, such as VMware Tools, changes a clock's speed"

const makestep = `, not even by "makestep"`

const onlyStepAtBoot = `only "chronyd -q" steps a clock: once, before Redis and the clients start`

// SlewFor returns the fastest rate at which the clock corrects an error of that size. It is 0 if
// there is no limit, because the clock may jump.
func (c Clock) SlewFor(clockError time.Duration) clock.Drift {
	if c.Jump > 0 && clockError > c.Jump {
		return 0
	}
	return c.Slew
}

// FindClock returns the clock with that name, or the zero Clock for "".
func FindClock(name string, among []Clock) (Clock, error) {
	if name == "" {
		return Clock{}, nil
	}
	for _, c := range among {
		if c.Name == name {
			return c, nil
		}
	}
	if strings.Contains(name, ",") {
		return Clock{}, fmt.Errorf("%q names several clocks: ask about each, "+
			"and use the largest factor together with the largest buffer", name)
	}
	names := Names(among)
	return Clock{}, fmt.Errorf("no clock is called %q%s; choose one of %s",
		name, spell.Hint(name, names), strings.Join(names, ", "))
}

// named returns one of Clocks, or the zero Clock if none has that name.
func named(name string) Clock {
	kind, _ := FindClock(name, Clocks)
	return kind
}

// Names returns the names of some clocks.
func Names(clocks []Clock) (names []string) {
	for _, c := range clocks {
		names = append(names, c.Name)
	}
	return names
}
