package redlock_test

// What may cost a held lock under load, and what may not.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// TestFloodOfReleases: the server slows down, so that it can renew 107 locks in a third of their TTL. Far more jobs
// than that end together. Their releases cost no other lock, and those that come too late report no loss.
func TestFloodOfReleases(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	const ttl = 10 * time.Second
	for name, c := range map[string]struct {
		staying int
		evicted int           // of those, when the jobs end: the releases of lost locks join the flood
		outage  time.Duration // when the jobs end, so that their releases are sent again
	}{
		"within the capacity":       {staying: 100},
		"nearly all that can stay":  {staying: 230},
		"keys are evicted too":      {staying: 100, evicted: 40},
		"releases are sent again":   {staying: 100, outage: 4 * time.Second},
		"sent again, and many stay": {staying: 200, outage: 500 * ms},
	} {
		inBubble(t, func(t *testing.T) {
			var unknown atomic.Int32
			l, nodes := newLock(t, 1, redlock.WithObserver(observer(func(e redlock.Event) {
				if e.Kind == redlock.Released && errors.Is(e.Err, redlock.ErrReleaseUnknown) {
					unknown.Add(1)
				}
			})))
			l.LimitBatches(8, 8)
			holding := new(atomic.Int32)
			for i := range c.staying { // their renewals are spread
				time.AfterFunc(ttl/3*time.Duration(i)/time.Duration(c.staying), func() { hold(t, l, fmt.Sprint(i), holding) })
			}
			end := make(chan struct{})
			time.AfterFunc(ttl, func() {
				nodes.set(func(n *fakeNode) { n.delay, n.mute = 250*ms, c.outage > 0 })
				for i := range c.evicted {
					nodes.set(func(n *fakeNode) { delete(n.keys, fmt.Sprint(i)) })
				}
				close(end)
				time.Sleep(c.outage)
				nodes.set(func(n *fakeNode) { n.mute = false })
			})
			var failed atomic.Int32
			crowd(700, func(key string) {
				work := func(context.Context, redlock.Token) error { <-end; return nil }
				if redlock.Do(t.Context(), l, "job "+key, ttl, work) != nil {
					failed.Add(1)
				}
			})
			time.Sleep(3 * ttl)
			if kept := int(holding.Load()); kept != c.staying-c.evicted || failed.Load() > 0 || unknown.Load() == 0 {
				t.Errorf("%s: %d of %d locks were kept, %d jobs failed, and %d releases were not confirmed",
					name, kept, c.staying-c.evicted, failed.Load(), unknown.Load())
			}
		})
	}
}

// A starvedLocker is in a process with one slow processor, for which its goroutines queue.
type starvedLocker struct {
	redlock.Locker
	processor chan struct{}
	cost      atomic.Int64 // of a renewal
}

func (l *starvedLocker) compute(d time.Duration) {
	l.processor <- struct{}{}
	time.Sleep(d)
	<-l.processor
}

func (l *starvedLocker) TryExtend(ctx context.Context, key string, token redlock.Token, ttl time.Duration) error {
	l.compute(time.Duration(l.cost.Load()))
	return l.Locker.TryExtend(ctx, key, token, ttl)
}

// TestStarvedProcess: with a share of the processor time that its renewals usually take, a process could at best keep
// three times that share of its locks. It keeps most of those, and spends little on the releases of the others.
func TestStarvedProcess(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	const locks, ttl = 1000, 10 * time.Second
	for _, c := range []struct {
		percent, keeps int
		pause          time.Duration // of the whole process, when its quota begins
	}{{50, 1000, 0}, {25, 600, 0}, {10, 200, 0}, {500, 700, 7 * time.Second}} {
		inBubble(t, func(t *testing.T) {
			lock, nodes := newLock(t, 1)
			lock.LimitBatches(4, 4)
			l := &starvedLocker{Locker: lock, processor: make(chan struct{}, 1)}
			holding := new(atomic.Int32)
			for i := range locks {
				go hold(t, l, fmt.Sprint(i), holding)
				time.Sleep(ttl / 3 / locks)
			}
			l.cost.Store(int64(ttl / 3 / locks * 100 / time.Duration(c.percent)))
			l.compute(c.pause)
			time.Sleep(6 * ttl)

			kept, releases := int(holding.Load()), 0
			nodes.set(func(n *fakeNode) {
				releases = len(slices.DeleteFunc(n.log, func(r string) bool { return !strings.HasPrefix(r, "release") }))
			})
			if kept < c.keeps || releases > (locks-kept)/10 {
				t.Errorf("with %d %% it kept %d locks, want %d; it sent %d releases", c.percent, kept, c.keeps, releases)
			}
			l.cost.Store(0)
		})
	}
}
