package attach

import (
	"testing"
	"testing/synctest"
	"time"

	"driftlock/sim/internal/usercode/sql/sqlhost"
)

// A slowStore blocks in Stop for a minute.
type slowStore struct{ sqlhost.Store }

func (slowStore) Stop() { time.Sleep(time.Minute) }

type fakeTest struct {
	deadline time.Time
	cleanUp  func()
}

func (t *fakeTest) Cleanup(f func())            { t.cleanUp = f }
func (t *fakeTest) Deadline() (time.Time, bool) { return t.deadline, !t.deadline.IsZero() }

func TestSlowStopLeavesTimeForTheVerdict(t *testing.T) {
	const testTakes = 16 * time.Second
	for timeout, want := range map[time.Duration]time.Duration{
		0:                time.Minute,
		time.Hour:        time.Minute,
		20 * time.Second: 2 * time.Second,
		testTakes:        0,
	} {
		synctest.Test(t, func(t *testing.T) {
			var user fakeTest
			if timeout > 0 {
				user.deadline = time.Now().Add(timeout)
			}
			stopAtEnd(&user, slowStore{})
			time.Sleep(testTakes)
			ended := time.Now()
			user.cleanUp()
			if got := time.Since(ended); got != want {
				t.Errorf("with -timeout %v, the cleanup takes %v, want %v", timeout, got, want)
			}
			time.Sleep(time.Hour) // Stop must return before the bubble ends
		})
	}
}
