package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
)

// A service that never comes up does no work, and so violates no invariant. This file finds three such cases: a program
// exits at its start, it never listens for its users, or no client ever reaches one of its hosts. Say the host "storage"
// listens only on localhost. The test then fails with:
//
//	the host "storage" accepted no connection in 100 scenarios (drawn by rapid), so the test is inconclusive.

// addHosts notes the hosts of a run, and which of them listen and dial.
func addHosts(sum *reach, r run) {
	h := r.History
	for id, c := range h.Scenario.Clients {
		listens := r.Notes.Listeners>>id&1 == 1
		sum.HasUsers = sum.HasUsers || c.User
		sum.HasListened = sum.HasListened || !c.Host && listens
		if !c.Host || c.User {
			continue
		}
		addAt(&sum.Hosts, c.Name, r.Config.MayFail(c.Name))
		if listens {
			addAt(&sum.Listeners, c.Name, true)
		}
		dials := func(call history.Call) bool {
			return call.Client == id && event.IsRequest(&call) && !event.StaysOnMachine(h, &call)
		}
		if !sum.Listeners[c.Name] && slices.ContainsFunc(h.Calls, dials) {
			addAt(&sum.Dialers, c.Name, true)
		}
	}
}

// onlyDials reports whether a host is not meant to serve. One that is dialled is, even if it never gets to listen.
func onlyDials(sum *reach, host string) bool {
	for address := range sum.Addresses {
		if strings.HasPrefix(address, host+":") {
			return false
		}
	}
	return sum.Dialers[host] && !sum.Listeners[host]
}

// NoteFaultFreeExit notes a program that exits with an error in the mildest run of a space. Such an exit usually fails a run
// that has no faults. But if the space sets a Skew or a Latency, even its mildest run has wrong clocks or slow messages.
// That run then passes, and this note lets the test report the exit all the same.
func (e *Evidence) NoteFaultFreeExit(o *outcome.Outcome) {
	if x := o.Notes.Exit; x != nil && !o.Failed() && o.IsFaultless() {
		name := o.Scenario.Clients[x.Client].Name
		e.Reach.FaultFreeExit = &Inconclusive{
			What:   name + " " + x.How + " even without faults",
			Advice: "Its last lines:\n" + strings.Join(o.LastLines(name), "\n"),
		}
	}
}

func noListener(e *Evidence, _ Claim) *Inconclusive {
	isDown := e.Reach.HasUsers && !e.Answers.Served && e.Reach.ClosedPort != "" && !e.Reach.HasListened
	return because(isDown, "the service never listened", "Users have dialled "+e.Reach.ClosedPort+
		". Does the start wait for something that is missing? -driftlock.calm shows what it does without faults.")
}

func idleHost(e *Evidence, _ Claim) *Inconclusive {
	worked := maps.Clone(e.Reach.Hosts)
	maps.DeleteFunc(worked, func(host string, _ bool) bool { return onlyDials(&e.Reach, host) })
	host, idle := firstFalse(worked)
	name, otherFailure := firstFalse(e.Reach.Worked) // which may be why the clients never get to the host
	if hint := e.Reach.Errors[host]; idle && hint != "" {
		return &Inconclusive{What: fmt.Sprintf("the host %q accepted connections, but executed nothing", host), Advice: hint}
	}
	return because(idle && (!otherFailure || strings.HasPrefix(name, host+":")),
		fmt.Sprintf("the host %q accepted no connection", host), strings.TrimSpace("Do the clients get as far as "+
			"calling it? Does it listen on their port, and not only on localhost? "+e.Reach.unreachable()))
}
