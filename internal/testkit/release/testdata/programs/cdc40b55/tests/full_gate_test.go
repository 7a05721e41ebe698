package tests

// Each TestStrict of this package passes with DRIFTLOCK_STRICT=all.

import (
	"testing"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simlock"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
	"pgregory.net/rapid"
)

// forwarding is a user's own clock, which runs at the speed of the machine's.
type forwarding struct{ clockwork.Clock }

func witnessed(t *testing.T, clockOf func(*sim.Process) clockwork.Clock, options ...sim.Option) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, scenario.Plain(2, 3), func(p *sim.Process) {
			lock, err := redlock.Over(p.Transport(), redlock.WithClock(clockOf(p)))
			if err != nil {
				panic(err)
			}
			token, _ := p.Witness(lock).Acquire(p.Context(), "job", ttl)
			p.Sleep(token.Remaining())
		}, options...)
	})
}

func ownClock(p *sim.Process) clockwork.Clock { return forwarding{p.Clock()} }

func TestStrictDriftingClock(t *testing.T) {
	witnessed(t, func(p *sim.Process) clockwork.Clock { return clock.Drifting(p.Clock(), clock.Ratio(995, 1000)) })
}

func TestStrictOwnClock(t *testing.T) { witnessed(t, ownClock) }

func TestStrictOwnClockAllowed(t *testing.T) {
	witnessed(t, ownClock, simtest.AllowWarnings("unjudged-clock"))
}

func TestStrictOnMachinesLock(t *testing.T) { simlock.Test(t, lock(false)) }
