package gate

import (
	"testing"
	"time"

	"driftlock/internal/lock/batchsize"
)

// A steadyLane has this throughput.
type steadyLane batchsize.PerHour

func (steadyLane) BatchLimit() int                 { return batchsize.Default }
func (l steadyLane) Throughput() batchsize.PerHour { return batchsize.PerHour(l) }

// TestShortageFor: the lane renews 200 locks in a TTL, so the gate is overbooked above 80.
func TestShortageFor(t *testing.T) {
	const ttl = 3 * time.Second
	for _, c := range []struct {
		locks, held, others int
		want                Shortage
	}{
		{1000, 40, 30, NotOverbooked},
		{90, 50, 60, WithinBooked},
		{100, 0, 81, WithinBooked},
		{115, 109, 1, AboveBooked},
		{170, 0, 100, AboveBooked},
		{210, 100, 0, AboveBooked},
	} {
		g := &Gate{Lanes: []batchsize.Lane{steadyLane(batchsize.Rate(200, ttl))}}
		for range c.held + c.others {
			g.Book(ttl)
		}
		if got := g.ShortageFor(c.locks, c.held, ttl); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
