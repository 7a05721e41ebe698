package coverage

import (
	"cmp"
	"fmt"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// Code that gets only errors does no work, and so violates no invariant. Say a Lua script has a typo, and each call of it
// fails. No client ever gets the lock, and every run passes. This file notes for each host, address, script and lock
// command whether it has ever worked. If one has not, the test fails with:
//
//	script 1a2b3c4d never worked in 100 scenarios (drawn by rapid), so the test is inconclusive. The error: …

var reachAnalyzer = analyzer{observe: func(e *Evidence, r run) { reachReader{run: r, sum: &e.Reach}.read() }}

// reach is what the code has reached in all runs so far. A name enters a map when the code first tries it, and stays false
// until it works in some run. That is how addAt sets a bool: it never turns true back into false.
type reach struct {
	Hosts     map[string]bool `json:"hosts,omitzero"`     // such as "storage": whether it has served another machine
	Addresses map[string]bool `json:"addresses,omitzero"` // such as "storage:80": whether it has accepted a connection

	// Worked has all that must work at least once, by its name for simtest.AllowErrors: such as "script 1a2b3c4d",
	// "SET lock:*", "storage:80" or "HTTP to storage:80". Only the space sim.Service requires that.
	Worked map[string]bool `json:"worked,omitzero"`

	Errors map[string]string `json:"errors,omitzero"` // one error for each name above that has failed

	// service_start.go fills these in.
	Dialers     map[string]bool `json:"dialers,omitzero"`   // hosts that have sent a request to another machine
	Listeners   map[string]bool `json:"listeners,omitzero"` // hosts that have listened on a port
	HasUsers    bool            `json:"has_users,omitzero"`
	HasListened bool            `json:"listened,omitzero"` // a client that is no host has listened on some port

	ClosedPort string `json:"closed_port,omitzero"` // an address at which a user was refused
	ReadsStore bool   `json:"reads_store,omitzero"` // the test has a check of its own that reads a store, such as a database
	UsedStore  string `json:"used_store,omitzero"`  // a store or a fake that has answered a call

	FaultFreeExit *Inconclusive `json:"calm_exit,omitzero" join:"-"` // a program has exited with an error, even without faults
}

// A reachReader adds one run to the sum.
type reachReader struct {
	run run
	sum *reach
}

func (r reachReader) read() {
	h := r.run.History
	if !r.run.isAimed && r.run.Notes.ReadsStore {
		r.sum.ReadsStore = true
	}
	addHosts(r.sum, r.run)
	for i := range h.All {
		if h.All[i].Kind == history.Accepted {
			r.addConnection(&h.All[i])
		}
	}
	for _, gap := range h.Gaps { // what the code has asked for, and the simulation doesn't have
		if gap.Kind == history.UnknownAddress || gap.Kind == history.ClosedPort {
			r.addFailedDial(gap)
		}
	}
	for i := range h.Calls {
		if call := &h.Calls[i]; !event.IsPing(call) { // a ping works even if nothing else does
			r.addCall(call)
		}
	}
}

// addResult notes that something has worked, or has failed with an error.
func (r reachReader) addResult(name string, worked bool, failure string) {
	if !worked {
		addAt(&r.sum.Errors, name, failure)
	}
	if rules.IsService(&r.run.History.Scenario) && !r.run.Config.MayFail(name) {
		addAt(&r.sum.Worked, name, worked)
	}
}

// addConnection adds the event with which a machine has accepted a connection.
func (r reachReader) addConnection(accepted *history.Event) {
	h := r.run.History
	host, address := &h.Scenario.Clients[accepted.Client], h.Text(accepted.Key)
	isFromItself := int(accepted.Node) == h.Scenario.PlaceOf(int(accepted.Client))
	switch {
	case host.Store != "": // a store must also answer a call. In case it never does, keep its hint
		addAt(&r.sum.Errors, host.Name, r.run.Config.Stores[host.Name].Hint())
	case !isFromItself:
		addAt(&r.sum.Hosts, host.Name, true)
	}
	addAt(&r.sum.Addresses, address, true)
	r.addResult(address, true, "")
}

// addFailedDial adds a dial of an unknown address or of a closed port.
func (r reachReader) addFailedDial(gap history.Gap) {
	h := r.run.History
	dial, hasPorts := h.Event(gap.Step), len(r.run.Notes.Ports) > 0 // some client listens, or was dialled
	if gap.Kind == history.ClosedPort && hasPorts && h.Scenario.Clients[dial.Client].User {
		r.sum.ClosedPort = max(r.sum.ClosedPort, gap.Name) // max, so that the order of the runs doesn't matter
	}
	addAt(&r.sum.Addresses, gap.Name, false)
	r.addResult(gap.Name, false, h.Text(dial.Note))
}

func (r reachReader) addCall(call *history.Call) {
	h := r.run.History
	switch {
	case event.IsToFake(call):
		r.sum.UsedStore = cmp.Or(r.sum.UsedStore, "the fake")
	case call.Result == history.Unanswered: // a fault may have caused that, so it shows nothing
	case event.IsToStore(h, call):
		r.addStoreCall(call)
	case rules.IsService(&h.Scenario) && !event.StaysOnMachine(h, call):
		r.addServiceCall(call)
	}
}

// addStoreCall adds a call that a store, such as a database, has answered.
func (r reachReader) addStoreCall(call *history.Call) {
	store := event.Callee(r.run.History, call).Name
	r.sum.UsedStore = store
	addAt(&r.sum.Hosts, store, true)
	if call.Result == history.Postponed { // it has no result yet
		return
	}
	failure := replyAt(call)
	if adviser, ok := r.run.Config.Stores[store].(config.Adviser); ok && call.Result == history.Errored {
		failure += adviser.Advice(call.Reply)
	}
	r.addResult(call.Key, call.Result != history.Errored, failure)
}

// addServiceCall adds an answered HTTP request, or a Redis command that a lock may depend on. Other calls need not work.
func (r reachReader) addServiceCall(call *history.Call) {
	if isHTTP := call.ToPeer && call.Name != scenario.CallSend; isHTTP {
		address, _, _ := strings.Cut(call.Key, "/")
		r.addResult("HTTP to "+address, !isBroken(call.Reply), call.Text+": "+call.Reply)
		return
	}
	if !call.IsCommand() || call.Result == history.Postponed {
		return
	}
	if call.Script != "" || call.Name == "SET" || call.Name == "SETNX" || r.run.Config.IsLockKey(call.Key) {
		r.addResult(commandName(call), call.Result != history.Errored, replyAt(call))
	}
}

// commandName returns the name by which simtest.AllowErrors knows a Redis command.
func commandName(c *history.Call) string {
	if c.Script != "" {
		return "script " + c.Script[:min(len(c.Script), 8)]
	}
	return c.Name + " " + target.NamePattern(c.Key)
}

// isBroken reports whether an HTTP status says that there is no such handler, or that it has failed.
func isBroken(status string) bool {
	return strings.HasPrefix(status, "404") || strings.HasPrefix(status, "405") || strings.HasPrefix(status, "5")
}

// replyAt returns an error reply, with the line that got it.
func replyAt(c *history.Call) string {
	if c.Result != history.Errored || c.Site == "" {
		return c.Reply
	}
	return c.Reply + " (" + c.Site + ")"
}

// unreachable returns the error of an address that was dialled and never reached, or "".
func (sum *reach) unreachable() string {
	if address, found := firstFalse(sum.Addresses); found {
		return sum.Errors[address]
	}
	return ""
}

func neverWorked(e *Evidence, _ Claim) *Inconclusive {
	name, found := firstFalse(e.Reach.Worked)
	return because(found, name+" never worked", fmt.Sprintf(
		"The error: %s\nIf the code works without it, pass the option simtest.AllowErrors(%q).", e.Reach.Errors[name], name))
}

func noRequest(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Reach.unreachable() != "" && e.Traffic.Commands+e.Traffic.ownRequests()+e.Grants == 0,
		"no request reached a server", "The error: "+e.Reach.unreachable())
}
