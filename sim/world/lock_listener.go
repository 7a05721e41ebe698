package world

import (
	"driftlock/internal/lock/broadcast"
	"driftlock/redlock"
	"driftlock/sim/cluster"
)

// A driverTransport is all that package redlock uses of a driver's transport.
type driverTransport interface {
	redlock.Transport
	broadcast.Transport[redlock.Request, redlock.Reply]
	broadcast.Namer
}

// A listener is the transport of a process whose waiters are woken by releases, as they are on Redis.
type listener struct {
	driverTransport
	p *Process
}

var _ redlock.Listener = listener{}

// Listen implements redlock.Listener. Its caller holds a mutex.
func (l listener) Listen(key string, released func()) (stop func()) {
	p := l.p
	s := &cluster.Subscription{Key: key, Released: func() {
		p.Clock().AfterFunc(0, released) // as the client's own code, so not during a pause
	}}
	p.w.driver.Later(p, func() { p.client.Subscribe(s) })
	return func() { p.w.driver.Later(p, func() { p.client.Unsubscribe(s) }) }
}
