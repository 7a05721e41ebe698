package margin

import "testing"

// SetBudget sets how many events a measurement may spend, until a test ends.
func SetBudget(t *testing.T, events int) {
	usual := usualBudget
	usualBudget = events
	t.Cleanup(func() { usualBudget = usual })
}
