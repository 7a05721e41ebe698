package locks

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/simlock"
)

// onTable is given the results of each lock. Driftlock's own checks compare them with its manual.
var onTable = func(t *testing.T, name string, table simlock.Table) {}

// compare tests a lock with the TTL and the clocks of all others.
func compare(t *testing.T, name string, lock simlock.Lock) {
	t.Helper()
	lock.TTL, lock.Drift, lock.Skew = 5*time.Second, 500*clock.PPM, 100*time.Millisecond
	onTable(t, name, simlock.Test(t, lock))
}

// needServer skips a test on a computer that lacks a database, unless DRIFTLOCK_REQUIRE names that.
func needServer(t *testing.T, name string, err error) {
	t.Helper()
	if err != nil && !slices.Contains(strings.Split(os.Getenv("DRIFTLOCK_REQUIRE"), ","), name) {
		t.Skip(err)
	}
}
