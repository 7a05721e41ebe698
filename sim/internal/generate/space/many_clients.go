package space

// This file keeps the length of a run, and the polling in it, from growing with the number of clients.

import (
	"driftlock/clock"
	"driftlock/sim/scenario"
)

// Clients may be active throughout a run, so only the first ones add to its length. The user's code gets more time than steps do,
// because some bugs show only when each replica has had its turn, as when a leader that is deposed never campaigns again.
const (
	fewClients      = 3
	ClientsWithCode = 10
)

// countedClients returns how many clients add to the length of the run.
func (d *draft) countedClients() int {
	if d.sp.workload {
		return min(len(d.sc.Clients), ClientsWithCode)
	}
	return min(len(d.sc.Clients), fewClients)
}

// sharedBackoff stretches the backoff of many clients that wait for one holder, so that together they retry as often as a few would.
// It is only for clients that run steps in a space with VaryLock. The default backoff has no Min and Max to stretch.
func sharedBackoff(r scenario.Retry, clients int) scenario.Retry {
	if clients <= fewClients {
		return r
	}
	stretch := func(d clock.Duration) clock.Duration {
		return min(d*clock.Duration(clients-1)/(fewClients-1), scenario.MaxSpan)
	}
	r.Min, r.Max = stretch(r.Min), stretch(r.Max)
	return r
}
