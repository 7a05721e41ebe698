package bubble_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
)

// TestTimersConform runs one suite on package time, which defines what is right, and on all our clocks.
func TestTimersConform(t *testing.T) {
	for name, newClock := range map[string]func() clockwork.Clock{
		"package time": clockwork.NewRealClock,
		"Boottime":     clock.Boottime,
		"Drifting":     func() clockwork.Clock { return clock.Drifting(clockwork.NewRealClock(), clock.Ratio(1, 2)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { conformance{t, newClock(), name == "Drifting"}.all() })
		})
		t.Run(name+" in a process", func(t *testing.T) {
			onSlowClient(t, func(*sim.Process) { conformance{t, newClock(), name == "Drifting"}.all() }, simtest.InBubble(t))
		})
	}
	t.Run("Process.Clock in a bubble", func(t *testing.T) {
		onSlowClient(t, func(p *sim.Process) { conformance{t: t, Clock: p.Clock()}.all() }, simtest.InBubble(t))
	})
	t.Run("Process.Clock of a coroutine", func(t *testing.T) { // it has no channels
		onSlowClient(t, func(p *sim.Process) { conformance{t: t, Clock: p.Clock()}.functions() })
	})
}

func onSlowClient(t *testing.T, code sim.Workload, opts ...sim.Option) {
	sc := scenario.Plain(1, 1)
	sc.Until, sc.Clients[0].Clock.Rate = clock.Duration(time.Hour), clock.Ratio(1, 2)
	if _, err := sim.Run(sc, append(opts, sim.Do(code))...); err != nil {
		t.Fatal(err)
	}
}

type conformance struct {
	t *testing.T
	clockwork.Clock
	sendsBaseTime bool // as clock.Drifting documents
}

func (c conformance) all() {
	c.functions()
	c.timers()
	c.tickers()
}

func (c conformance) holds(rule string, ok bool) {
	c.t.Helper()
	if !ok {
		c.t.Errorf("violated: %s", rule)
	}
}

func (c conformance) functions() {
	var calls atomic.Int64
	timer := c.AfterFunc(time.Second, func() { calls.Add(1) })
	c.holds("AfterFunc has no channel", timer.Chan() == nil)
	c.holds("Reset of a pending timer returns true", timer.Reset(3*time.Second))
	c.Sleep(2 * time.Second)
	c.holds("Reset replaces the old time", calls.Load() == 0)
	c.Sleep(2 * time.Second)
	c.holds("the function is called once", calls.Load() == 1)
	c.holds("Stop after the call returns false", !timer.Stop())
	c.holds("Reset after the call returns false", !timer.Reset(time.Second))
	c.holds("Stop of a pending timer returns true", timer.Stop())
	c.holds("a second Stop returns false", !timer.Stop())
	c.Sleep(2 * time.Second)
	c.holds("a stopped timer calls nothing", calls.Load() == 1)
	timer.Reset(-time.Second)
	c.Sleep(time.Millisecond)
	c.holds("a negative duration fires at once", calls.Load() == 2)
	timer.Reset(1<<63 - 1)
	c.Sleep(time.Second)
	c.holds("the longest duration does not overflow", timer.Stop())
}

func (c conformance) timers() {
	timer := c.NewTimer(time.Second)
	c.Sleep(2 * time.Second)
	c.holds("Stop returns true until the time is received", timer.Stop())
	c.holds("nothing is received after Stop", !receives(timer.Chan()))
	c.holds("Reset of a stopped timer returns false", !timer.Reset(time.Second))
	c.Sleep(2 * time.Second)
	start := c.Now()
	c.holds("Reset returns true until the time is received", timer.Reset(time.Second))
	<-timer.Chan()
	c.holds("no stale time is received after Reset", c.Since(start) == time.Second)
	c.holds("Stop after the receive returns false", !timer.Stop())
	c.holds("a zero duration is ready at once", receives(c.After(0)))
	c.holds("a negative duration is ready at once", receives(c.After(-1)))

	start, fired := c.Now(), c.After(time.Second)
	c.Sleep(2 * time.Second)
	c.holds("the time sent is when the timer was due", (<-fired).Sub(start) == time.Second || c.sendsBaseTime)
}

func (c conformance) tickers() {
	start, ticker := c.Now(), c.NewTicker(time.Second)
	c.Sleep(3500 * time.Millisecond)
	c.holds("the first tick is kept", (<-ticker.Chan()).Sub(start) == time.Second || c.sendsBaseTime)
	<-ticker.Chan()
	c.holds("later ticks are dropped, and the phase is kept", c.Since(start) == 4*time.Second)
	c.Sleep(1500 * time.Millisecond)
	start = c.Now()
	ticker.Reset(2 * time.Second)
	<-ticker.Chan()
	<-ticker.Chan()
	c.holds("Reset drops the stale tick, and sets the period", c.Since(start) == 4*time.Second)
	c.Sleep(3 * time.Second)
	ticker.Stop()
	c.Sleep(3 * time.Second)
	c.holds("nothing is received after Stop", !receives(ticker.Chan()))
	for _, d := range []time.Duration{0, -1} {
		c.holds("NewTicker panics without a period", panics(func() { c.NewTicker(d) }))
		c.holds("Reset panics without a period", panics(func() { ticker.Reset(d) }))
	}
}

func receives(ch <-chan time.Time) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

func panics(f func()) (did bool) {
	defer func() { did = recover() != nil }()
	f()
	return false
}

func TestTickerKeepsItsPhaseInAPause(t *testing.T) {
	_, err := run(t, func(p *sim.Process) {
		ticker := p.Clock().NewTicker(time.Second)
		defer ticker.Stop()
		<-ticker.Chan()
		<-ticker.Chan()
		if p.TrueTime() != 4*time.Second { // also on c1, whose clock is slow
			t.Errorf("the second tick of %s came at %v", p.Name(), p.TrueTime())
		}
	}, scenario.Fault{Kind: "pause", On: "c2", At: second / 2, For: 3 * second})
	if err != nil {
		t.Fatal(err)
	}
}
