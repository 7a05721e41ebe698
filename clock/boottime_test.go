package clock

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A machine sleeps in no time.
type machine struct{ slept atomic.Int64 }

func (m *machine) sleep(d time.Duration) { m.slept.Add(int64(d)) }

func (m *machine) clock() *bootClock {
	return newBootClock(func() (boot, monotonic time.Duration) { return time.Duration(m.slept.Load()), 0 })
}

func TestBoottimeCountsSleep(t *testing.T) {
	t.Parallel()
	m := new(machine)
	m.sleep(time.Hour)
	c := m.clock()
	began := c.Now()
	m.sleep(time.Minute)
	time.Sleep(2 * askAgain)
	now := c.Now()
	if counted, ahead := now.Sub(began), time.Until(now); counted < time.Minute || ahead > time.Minute {
		t.Errorf("after a suspend of a minute, the clock has counted %v, and is %v ahead of time.Now", counted, ahead)
	}
	if ahead := c.AheadOfPackageTime(); ahead != time.Minute {
		t.Errorf("after a suspend of a minute, the clock says that it is %v ahead", ahead)
	}
}

func TestBoottimeCallsAfterSleep(t *testing.T) {
	t.Parallel()
	m, done := new(machine), make(chan bool)
	timer := m.clock().AfterFunc(time.Minute, func() { close(done) })
	if !timer.Reset(time.Hour) {
		t.Error("Reset reports that the timer was not active")
	}
	time.Sleep(lookAgain / 2)
	m.sleep(time.Hour)
	<-done
	if timer.Stop() {
		t.Error("Stop reports that the timer was active after it had fired")
	}
}

// TestBoottimeTimerStops: the clock restarts its timers after a suspend, but not one that was stopped.
func TestBoottimeTimerStops(t *testing.T) {
	t.Parallel()
	m := new(machine)
	c := m.clock()
	suspend := func() {
		m.sleep(time.Hour)
		time.Sleep(2 * askAgain)
		c.look()
	}
	timer := c.AfterFunc(100*time.Hour, func() { t.Error("the timer has fired early") })
	suspend()
	if !timer.Stop() {
		t.Error("Stop reports that the timer was not active")
	}
	suspend()
	if timer.Stop() {
		t.Error("a stopped timer is active")
	}
}

func TestBoottimeInBubble(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, began := Boottime(), time.Now()
		done := make(chan bool)
		c.AfterFunc(1000*time.Hour, func() { close(done) })
		<-done
		if got := time.Since(began); got != 1000*time.Hour || !c.Now().Equal(time.Now()) {
			t.Errorf("called after %v, and reads %v at %v", got, c.Now(), time.Now())
		}
	})
}

func TestBoottimeNeverGoesBack(t *testing.T) {
	t.Parallel()
	c := Boottime()
	for last, end := c.Now(), time.Now().Add(20*time.Millisecond); time.Now().Before(end); {
		now := c.Now()
		if now.Before(last) {
			t.Fatalf("went back by %v", last.Sub(now))
		}
		last = now
	}
}
