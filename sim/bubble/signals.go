package bubble

import (
	"context"
	"os"
	"slices"
	"syscall"
)

// Notify implements scheduler.Process. SIGTERM comes when the context of the process ends. Clients of older spaces get
// none, because code that calls os.Exit then would end tests that have passed so far.
func (p process) Notify(c chan<- os.Signal, signals []os.Signal) {
	wanted := len(signals) == 0 || slices.Contains(signals, os.Signal(syscall.SIGTERM))
	if !wanted || p.p == nil || p.d.w.Scenario.Service == nil && !p.client.Conf.Host {
		return
	}
	p.StopNotify(c)
	stop := context.AfterFunc(p.p.Context(), func() {
		select {
		case c <- syscall.SIGTERM:
		default:
		}
	})
	f := p.d.fleet
	if f.Acquire(); f.notified == nil {
		f.notified = map[chan<- os.Signal]func() bool{}
	}
	f.notified[c] = stop
}

// StopNotify implements scheduler.Process.
func (p process) StopNotify(c chan<- os.Signal) {
	p.d.fleet.Acquire()
	if stop := p.d.fleet.notified[c]; stop != nil {
		stop()
	}
}
