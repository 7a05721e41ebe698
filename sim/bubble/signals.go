package bubble

import (
	"context"
	"os"
	"runtime"
	"slices"
	"syscall"

	"driftlock/internal/model/rules"
	"driftlock/sim/internal/scheduler"
)

// getsSIGTERM reports whether the end of the process's context is that signal.
func (p process) getsSIGTERM() bool {
	return p.p != nil && (rules.SIGTERM.In(&p.d.w.Scenario) || p.client.Conf.Host)
}

// ExitIfAsked implements scheduler.Process. The goroutine ends when its machine unwinds, as after a crash.
func (p process) ExitIfAsked() {
	f := p.d.fleet
	cleansUp := scheduler.Current() != f.clients[p.client.Slot]
	if !cleansUp && p.getsSIGTERM() && p.p.Context().Err() != nil {
		p.d.atRest(func() { p.d.w.Exited(p.client) })
		f.Yield()
		runtime.Goexit()
	}
}

// Notify implements scheduler.Process.
func (p process) Notify(c chan<- os.Signal, signals []os.Signal) {
	wanted := len(signals) == 0 || slices.Contains(signals, os.Signal(syscall.SIGTERM))
	if !wanted || !p.getsSIGTERM() {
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
