package bubble

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"

	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
)

// signals says which of them a program handles.
type signals struct {
	subscriptions []*subscription
	shutdownSent  bool // a channel has been sent the SIGTERM of a shutdown
	raisedSIGTERM bool // the program has sent itself one
}

// A subscription is a call of signal.Notify.
type subscription struct {
	channel chan<- os.Signal
	only    []os.Signal // none: all
	except  []os.Signal // those that have been reset
	stop    func() bool // keeps the SIGTERM of a shutdown from it
}

func (s *subscription) wants(signal os.Signal) bool {
	return signal != os.Kill && (len(s.only) == 0 || slices.Contains(s.only, signal)) && !slices.Contains(s.except, signal)
}

// send sends a signal to the channels that want it, and reports whether there are any.
func (s *signals) send(signal os.Signal) (handled bool) {
	var notified []chan<- os.Signal
	for _, to := range s.subscriptions {
		if to.wants(signal) && !slices.Contains(notified, to.channel) {
			notified = append(notified, to.channel)
			offer(to.channel, signal)
		}
	}
	return len(notified) > 0
}

func offer(channel chan<- os.Signal, signal os.Signal) {
	select {
	case channel <- signal:
	default:
	}
}

// handleShutdown reports whether the SIGTERM of a shutdown has gone to a channel, or will.
func (s *signals) handleShutdown() bool {
	return s.shutdownSent || slices.ContainsFunc(s.subscriptions, func(to *subscription) bool { return to.wants(syscall.SIGTERM) })
}

// getsSIGTERM reports whether the end of the process's context is that signal. If so, os.Exit ends only
// that program.
func (p process) getsSIGTERM() bool {
	return p.p != nil && (rules.IsService(&p.d.w.Scenario) || p.client.Conf.Host || p.OwnsVariables())
}

// Notify implements scheduler.Process.
func (p process) Notify(c chan<- os.Signal, only []os.Signal) {
	p.d.fleet.Acquire()
	all, s := &p.program.signals, &subscription{channel: c, only: slices.Clone(only), stop: func() bool { return false }}
	if s.wants(syscall.SIGTERM) && p.getsSIGTERM() {
		for _, earlier := range all.subscriptions {
			if earlier.channel == c {
				earlier.stop()
			}
		}
		s.stop = context.AfterFunc(p.p.Context(), func() {
			if p.d.fleet.Acquire(); s.wants(syscall.SIGTERM) {
				all.shutdownSent = true
				offer(c, syscall.SIGTERM)
			}
		})
	}
	all.subscriptions = append(all.subscriptions, s)
}

// StopNotify implements scheduler.Process.
func (p process) StopNotify(c chan<- os.Signal) {
	p.unsubscribe(func(s *subscription) bool { return s.channel == c })
}

// ResetSignals implements scheduler.Process.
func (p process) ResetSignals(signals []os.Signal) {
	p.unsubscribe(func(s *subscription) bool {
		s.except = append(s.except, signals...)
		return len(signals) == 0
	})
}

func (p process) unsubscribe(ends func(*subscription) bool) {
	p.d.fleet.Acquire()
	all := &p.program.signals
	all.subscriptions = slices.DeleteFunc(all.subscriptions, func(s *subscription) bool {
		if !ends(s) {
			return false
		}
		s.stop()
		return true
	})
}

// fatalSignals end a Go program that does not handle them.
var fatalSignals = []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGABRT, syscall.SIGKILL, syscall.SIGTERM}

// Raise implements scheduler.Process.
func (p process) Raise(signal os.Signal) {
	if signal == syscall.Signal(0) { // it only asks whether the process exists
		return
	}
	p.d.fleet.Acquire()
	all := &p.program.signals
	all.raisedSIGTERM = all.raisedSIGTERM || signal == syscall.SIGTERM
	if !all.send(signal) && slices.Contains(fatalSignals, signal) && !p.isCheck() {
		p.quit(world.Exit{How: fmt.Sprintf("ended itself with a signal (%v)", signal), Failed: true})
	}
}
