package clock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jonboulle/clockwork"
)

func TestSleep(t *testing.T) {
	t.Parallel()
	why := errors.New("enough")
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			end, sleep, took time.Duration // end: when the context ends
			err              error
		}{
			{end: time.Hour, sleep: time.Second, took: time.Second},
			{end: time.Second, sleep: time.Minute, took: time.Second, err: why},
			{end: time.Hour, sleep: -time.Second},
		} {
			ctx, cancel := context.WithCancelCause(context.Background())
			time.AfterFunc(c.end, func() { cancel(why) })
			began := time.Now()
			if err := Sleep(ctx, clockwork.NewRealClock(), c.sleep); err != c.err || time.Since(began) != c.took {
				t.Errorf("%+v: took %v: %v", c, time.Since(began), err)
			}
		}
	})
}

// timerless is a clock whose timers never fire, so a context can only end before WithTimeout returns.
type timerless struct{ clockwork.Clock }

func (c timerless) AfterFunc(_ time.Duration, f func()) clockwork.Timer {
	return c.Clock.AfterFunc(time.Hour, f)
}

func TestWithTimeoutEndsAtOnceAsInPackageContext(t *testing.T) {
	t.Parallel()
	ended, end := context.WithCancelCause(t.Context())
	end(errors.New("enough"))
	for _, parent := range []context.Context{t.Context(), ended} {
		for _, d := range []time.Duration{-time.Hour, -1, 0, time.Hour} {
			got, cancel := WithTimeout(parent, timerless{clockwork.NewFakeClock()}, d)
			want, cancelWanted := context.WithTimeout(parent, d)
			if context.Cause(got) != context.Cause(want) {
				t.Errorf("%v: the cause is %v, want %v", d, context.Cause(got), context.Cause(want))
			}
			cancel()
			cancelWanted()
		}
	}
}

func TestDrifting(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]func(c clockwork.Clock){
		"Sleep": func(c clockwork.Clock) { c.Sleep(2 * time.Second) },
		"After": func(c clockwork.Clock) { <-c.After(2 * time.Second) },
		"AfterFunc": func(c clockwork.Clock) {
			done := make(chan bool)
			c.AfterFunc(2*time.Second, func() { close(done) })
			<-done
		},
		"Reset": func(c clockwork.Clock) {
			timer := c.NewTimer(time.Minute)
			timer.Reset(2 * time.Second)
			<-timer.Chan()
		},
		"Ticker": func(c clockwork.Clock) {
			ticker := c.NewTicker(time.Minute)
			ticker.Reset(time.Second)
			<-ticker.Chan()
			<-ticker.Chan()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c := Drifting(clockwork.NewRealClock(), Ratio(2, 1))
				wait(c)
				if took := time.Since(began); took != time.Second || c.Since(began) != 2*time.Second || c.Until(began) != -2*time.Second {
					t.Errorf("took %v, and the clock has counted %v", took, c.Since(began))
				}
			})
		})
	}
}

// A countingStarter counts the functions that it is asked to start.
type countingStarter struct {
	clockwork.Clock
	started int
}

func (c *countingStarter) Go(func()) { c.started++ }

func TestDriftingIsStarterOnlyOverStarter(t *testing.T) {
	t.Parallel()
	rate := Ratio(101, 100)
	if _, is := Drifting(Boottime(), rate).(Starter); is {
		t.Error("a drifting clock over a real clock is a Starter")
	}
	base := &countingStarter{Clock: clockwork.NewFakeClock()}
	Go(Drifting(Drifting(base, rate), rate), func() {})
	if base.started != 1 {
		t.Errorf("the base clock has started %d functions, want 1", base.started)
	}
}
