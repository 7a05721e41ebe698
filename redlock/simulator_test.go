package redlock

import (
	"testing"

	"driftlock/clock"
	"driftlock/internal/lock/batchsize"
	"driftlock/internal/lock/transport"

	"github.com/jonboulle/clockwork"
)

// pooledClock is a production clock that starts goroutines its own way.
type pooledClock struct{ clockwork.Clock }

func (pooledClock) Go(f func()) { go f() }

type countsListeners struct {
	Node
	listeners int
}

func (n *countsListeners) Listen(string, func()) (stop func()) {
	n.listeners++
	return func() {}
}

func TestStarterStillListens(t *testing.T) {
	n := new(countsListeners)
	NewTransport([]Node{n}, pooledClock{clockwork.NewRealClock()}).(Listener).Listen("k", func() {})()
	if n.listeners != 1 {
		t.Errorf("%d listeners", n.listeners)
	}
}

// simulatedClock is marked like the clock of the simulator's bubble.
type simulatedClock struct{ pooledClock }

func (simulatedClock) Simulated() {}

func TestTransportConfigOfEachClock(t *testing.T) {
	production := transport.Config{
		Subscribes: true, Probes: true, Yields: true, ChecksStarvation: true,
		RedisBatches: batchsize.ForRedis, OtherBatches: batchsize.ForNode,
	}
	withoutRealTime := production
	withoutRealTime.ChecksStarvation = false
	for _, c := range []struct {
		clock clockwork.Clock
		want  transport.Config
	}{
		{clock.Boottime(), production},
		{clockwork.NewRealClock(), production},
		{clockwork.NewFakeClock(), withoutRealTime},
		{pooledClock{}, withoutRealTime},
		{simulatedClock{}, transport.Config{RedisBatches: batchsize.Fixed, OtherBatches: batchsize.Fixed}},
	} {
		if got := transportConfig(c.clock); got != c.want {
			t.Errorf("%T: got %+v, want %+v", c.clock, got, c.want)
		}
	}
}
