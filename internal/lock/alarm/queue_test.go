package alarm

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jonboulle/clockwork"
	"pgregory.net/rapid"
)

// TestQueueActsLikeItsClock: its timers fire at the same times as the clock's own, and Stop and Reset report the same.
func TestQueueActsLikeItsClock(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			c := clockwork.NewRealClock()
			q := NewQueue(c)
			durations := rapid.Map(rapid.IntRange(-1, 20), func(n int) time.Duration { return time.Duration(n) * patience / 4 })
			var ours, its [25]clockwork.Timer
			var ourSum, itsSum [25]atomic.Int64 // of the times at which each has fired
			for i := range ours {
				d := durations.Draw(t, "first")
				ours[i] = q.AfterFunc(d, func() { ourSum[i].Add(time.Now().UnixMicro()) })
				its[i] = c.AfterFunc(d, func() { itsSum[i].Add(time.Now().UnixMicro()) })
			}
			for range 60 {
				synctest.Wait()
				i, d := rapid.IntRange(0, len(ours)-1).Draw(t, "timer"), durations.Draw(t, "duration")
				same := true
				switch rapid.SampledFrom([]string{"sleep", "stop", "reset"}).Draw(t, "step") {
				case "sleep":
					time.Sleep(d)
				case "stop":
					same = ours[i].Stop() == its[i].Stop()
				case "reset":
					same = ours[i].Reset(d) == its[i].Reset(d)
				}
				if !same {
					t.Fatalf("timer %d is active in only one of the two", i)
				}
			}
			time.Sleep(time.Second)
			for i := range ours {
				if ourSum[i].Load() != itsSum[i].Load() {
					t.Fatalf("timer %d has fired at other times", i)
				}
			}
		})
	})
}

// TestStalledFunctionDelaysLittle: the others come after the queue's patience, one after the other.
func TestStalledFunctionDelaysLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began := NewQueue(clockwork.NewRealClock()), time.Now()
		var stalled atomic.Bool
		var calls sync.WaitGroup
		for range 100 {
			calls.Add(1)
			q.AfterFunc(time.Second, func() {
				defer calls.Done()
				if !stalled.Swap(true) {
					time.Sleep(time.Hour)
				} else if late := time.Since(began) - time.Second; late != patience {
					t.Errorf("a call is %v late, want %v", late, patience)
				}
			})
		}
		calls.Wait()
	})
}

// A strictClock fails a test that resets one of its timers while that is active.
type strictClock struct {
	clockwork.Clock
	t *testing.T
}

type strictTimer struct {
	clockwork.Timer
	t *testing.T
}

func (c strictClock) AfterFunc(d time.Duration, f func()) clockwork.Timer {
	return strictTimer{c.Clock.AfterFunc(d, f), c.t}
}

func (s strictTimer) Reset(d time.Duration) bool {
	active := s.Timer.Reset(d)
	if active {
		s.t.Error("an active timer was reset")
	}
	return active
}

// Each such Reset would make the runtime scan all timers of the process.
func TestDenseTimersResetNoActiveOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(strictClock{clockwork.NewRealClock(), t})
		var calls sync.WaitGroup
		for i := range 3 {
			calls.Add(1)
			q.AfterFunc(time.Second+time.Duration(i)*patience/10, calls.Done)
		}
		calls.Wait()
	})
}
