package memlock

import (
	"testing"

	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/redlock/locktest"

	"github.com/jonboulle/clockwork"
)

func TestServer(t *testing.T) {
	testkit.Slow(t)
	locktest.Node(t, func(testing.TB) redlock.Node {
		return &server{clock: clockwork.NewRealClock(), keys: map[string]entry{}, fences: map[string]uint64{}}
	})
}
