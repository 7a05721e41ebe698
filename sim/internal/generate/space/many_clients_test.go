package space

import (
	"testing"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/driver/runner"
)

// Each of many clients waits for a little longer than each of a few, so it may have up to twice their events.
// That holds only with VaryLock: with production's retries, each release wakes all waiters.
func TestEventsGrowWithTheClientsAndNotWithTheirSquare(t *testing.T) {
	testkit.Thorough(t)
	events := func(clients int) (sum int) {
		for seed := range uint64(40) {
			h, err := runner.Run(Generate(Drift(clock.Percent).VaryLock().Clients(clients, clients), seed))
			if err != nil {
				t.Fatal(err)
			}
			sum += h.Len()
		}
		return sum
	}
	if few, many := events(3), events(30); many > 20*few {
		t.Errorf("3 clients have %d events, and 30 have %d", few, many)
	}
}
