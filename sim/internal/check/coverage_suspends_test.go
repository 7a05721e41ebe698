package check_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simredis"
)

// A laptopLease works under a key of 10 s, for 9 s on its clock.
type laptopLease struct {
	section    time.Duration // how long each critical section lasts
	readsDate  bool          // it compares dates, which go on in a suspend, besides monotonic readings
	callsHolds bool
}

func (l laptopLease) run(p *sim.Process) {
	wall, rdb := p.WallClock(), simredis.Client(p, "A")
	for p.Sleep(time.Second) == nil {
		until := wall.Now().Add(9 * time.Second)
		stated := until
		if l.readsDate {
			stated = until.Round(0)
		}
		isValid := func() bool { return wall.Now().Before(until) && wall.Now().Before(stated) }
		if !rdb.SetNX(p.Context(), "lease", p.Name(), 10*time.Second).Val() || !isValid() {
			continue
		}
		if l.callsHolds {
			p.Holds("lease", stated)
		}
		for isValid() && p.Context().Err() == nil {
			leave := p.Critical("work")
			clock.Sleep(p.Context(), wall, min(l.section, wall.Until(until)))
			leave()
		}
		p.Drops("lease")
	}
}

var suspends = sim.Service().With("suspend").Without("step").Without("freeze")

func TestAdvisedHoldsChecksASuspend(t *testing.T) {
	for _, section := range []time.Duration{2 * time.Second, time.Minute} {
		t.Run(section.String(), func(t *testing.T) {
			thorough(t)
			check(t, suspends, 50, laptopLease{section: section, callsHolds: true}.run).fails(t, "Cause: the machine of c. slept")
			check(t, suspends, 50, laptopLease{section, true, true}.run).passes(t)
		})
	}
}
