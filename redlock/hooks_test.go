package redlock

import (
	"testing"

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
