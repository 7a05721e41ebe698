package memlock

import (
	"testing"

	"driftlock/internal/slowtest"
	"driftlock/redlock"
	"driftlock/redlock/locktest"

	"github.com/jonboulle/clockwork"
)

func TestServer(t *testing.T) {
	slowtest.Mark(t)
	locktest.Node(t, func(testing.TB) redlock.Node {
		return &server{clock: clockwork.NewRealClock(), keys: map[string]entry{}, fences: map[string]uint64{}}
	})
}
