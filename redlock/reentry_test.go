package redlock_test

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"strings"
	"testing"
	"time"

	"driftlock/redlock"
)

// TestNestedCallFailsAtOnce: each hold is nested in the one before, and the last asks for k again.
func TestNestedCallFailsAtOnce(t *testing.T) {
	t.Parallel()
	type work = func(context.Context) error
	type hold = func(context.Context, redlock.Locker, work) error
	do := func(key string) hold {
		return func(ctx context.Context, l redlock.Locker, inner work) error {
			return redlock.Do(ctx, l, key, time.Minute, func(ctx context.Context, _ redlock.Token) error { return inner(ctx) })
		}
	}
	doAll := func(keys ...string) hold {
		return func(ctx context.Context, l redlock.Locker, inner work) error {
			return redlock.DoAll(ctx, l, keys, time.Minute, func(ctx context.Context, _ map[string]redlock.Token) error {
				return inner(ctx)
			})
		}
	}
	watch := func(ctx context.Context, l redlock.Locker, inner work) error {
		token, _ := l.Acquire(ctx, "k", time.Minute)
		held, stop := redlock.Watch(ctx, l, "k", token, time.Minute)
		defer stop()
		return inner(held)
	}
	for name, holds := range map[string][]hold{
		"Do in Do":            {do("k"), do("k")},
		"Do in DoAll":         {doAll("a", "k"), do("k")},
		"Do in Watch":         {watch, do("k")},
		"DoAll in Do":         {do("k"), doAll("a", "k")},
		"other holds between": {do("k"), do("a"), doAll("b", "c"), do("k")},
	} {
		inBubble(t, func(t *testing.T) {
			l, _ := newLock(t, 3)
			var from func(i int) work
			from = func(i int) work {
				return func(ctx context.Context) error { return holds[i](ctx, l, from(i+1)) }
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			began := time.Now()
			err := from(0)(ctx)
			wantError(t, err, redlock.ErrLockAlreadyHeld)
			wantWords(t, err, "not reentrant")
			if took := time.Since(began); took > 0 {
				t.Errorf("%s fails after %v", name, took)
			}
		})
	}
}

// TestFollowUpJobWaits: its context outlives the hold, also if the job takes another lock first.
func TestFollowUpJobWaits(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 3)
		again := func(ctx context.Context, _ redlock.Token) error { return redlock.Do(ctx, l, "k", time.Minute, noWork) }
		results := make(chan error, 2)
		wantError(t, redlock.Do(t.Context(), l, "k", time.Minute, func(ctx context.Context, token redlock.Token) error {
			later := context.WithoutCancel(ctx)
			go func() { results <- again(later, token) }()
			go func() { results <- redlock.Do(later, l, "other", time.Minute, again) }()
			time.Sleep(time.Second)
			return nil
		}))
		wantError(t, <-results)
		wantError(t, <-results)
	})
}

func TestCallThatWaitsForItselfSaysSo(t *testing.T) {
	t.Parallel()
	const roundTrip = 10 * ms
	for name, c := range map[string]struct {
		heldKey                 string
		watches, tries, faraway bool // faraway: the key is held on other servers
		want                    int
	}{
		"Do":            {heldKey: "k", want: 1},
		"Watch":         {heldKey: "k", watches: true, want: 1},
		"TryAcquire":    {heldKey: "k", tries: true},
		"another key":   {heldKey: "other"},
		"other servers": {heldKey: "k", faraway: true},
	} {
		inBubble(t, func(t *testing.T) {
			var written bytes.Buffer
			var events []redlock.Event
			l, nodes := newLock(t, 3, redlock.WithObserver(redlock.Slog(slog.New(slog.NewTextHandler(&written, nil)))),
				redlock.WithObserver(observer(func(e redlock.Event) {
					if e.Kind == redlock.WaitsForItself {
						events = append(events, e)
					}
				})))
			nodes.set(slow(roundTrip))
			outer := l
			if c.faraway {
				outer, _ = newLock(t, 1)
			}
			if c.heldKey != "k" {
				acquire(t, l, time.Hour)
			}
			asks := func(ctx context.Context, _ redlock.Token) error {
				ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
				defer cancel()
				if c.tries {
					_, err := l.TryAcquire(ctx, "k", time.Minute)
					wantError(t, err, redlock.ErrLockAlreadyHeld)
				} else if _, err := l.Acquire(ctx, "k", time.Minute); !c.faraway {
					wantError(t, err, context.DeadlineExceeded, redlock.ErrLockAlreadyHeld)
				}
				return nil
			}
			if c.watches {
				token := acquire(t, l, time.Minute)
				held, stop := redlock.Watch(t.Context(), l, "k", token, time.Minute)
				defer stop()
				wantError(t, asks(held, token))
			} else {
				wantError(t, redlock.Do(t.Context(), outer, c.heldKey, time.Minute, asks))
			}
			warnings := strings.Count(written.String(), `level=WARN msg="lock waits for itself" key=k`)
			if len(events) != c.want || warnings != c.want || c.want > 0 && events[0].Took > 2*roundTrip {
				t.Errorf("%s: %d warnings, and the events %+v", name, warnings, events)
			}
		})
	}
}

// It is not parallel, because the default logger writes to that of package log.
func TestLockWithoutSlogWarnsOnceOfWaitingForItself(t *testing.T) {
	var written bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&written)
	inBubble(t, func(t *testing.T) {
		l, _ := newLock(t, 1)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			err := redlock.Do(ctx, l, "k", time.Minute, func(ctx context.Context, _ redlock.Token) error {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				return redlock.Do(ctx, l, "k", time.Minute, noWork)
			})
			wantError(t, err, context.DeadlineExceeded, redlock.ErrLockAlreadyHeld)
		}
	})
	if strings.Count(written.String(), "WARN lock waits for itself key=k") != 1 {
		t.Errorf("the log has %q", written.String())
	}
}
