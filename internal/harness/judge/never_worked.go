package judge

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/internal/harness/aim"
	"driftlock/internal/model/event"
	"driftlock/internal/model/fault"
	"driftlock/internal/model/rules"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file notes what has ever worked, because code that only gets errors does nothing, and would pass.

// addWhatWorked notes that for the hosts, addresses, scripts and lock commands of a run.
func (j *Judge) addWhatWorked(e *Evidence, o *Outcome) {
	h := o.History
	j.addExchanges(e, o)
	for check, returned := range o.notes.Checks {
		note(&e.Checks, check, returned)
	}
	add := func(name string, worked bool, reply string) {
		if !worked {
			e.noteError(name, reply)
		}
		if rules.MustWork.In(&h.Scenario) && !j.rules.MayFail(name) {
			note(&e.Worked, name, worked)
		}
	}
	for _, name := range h.Scenario.Hosts() {
		note(&e.Hosts, name, j.rules.MayFail(name))
	}
	for i := range h.All {
		if x := &h.All[i]; x.Kind == history.Accepted {
			host := &h.Scenario.Clients[x.Client]
			if host.Store != "" {
				e.noteError(host.Name, j.rules.Stores[host.Name].Hint())
			} else if fromItself := int(x.Node) == h.Scenario.PlaceOf(int(x.Client)); !fromItself {
				note(&e.Hosts, host.Name, true)
			}
			note(&e.Addresses, h.Text(x.Key), true)
			add(h.Text(x.Key), true, "")
		}
	}
	for _, gap := range h.Gaps {
		if gap.Kind == history.UnknownAddress || gap.Kind == history.ClosedPort {
			note(&e.Addresses, gap.Name, false)
			add(gap.Name, false, h.Text(h.Event(gap.Step).Note))
		}
	}
	for i := range h.Calls {
		switch c := &h.Calls[i]; {
		case event.IsPing(c):
		case event.IsToStore(h, c) && c.Result != history.Unanswered:
			e.UsedStore = event.Callee(h, c).Name
			note(&e.Hosts, e.UsedStore, true)
			if c.Result != history.Postponed {
				add(c.Key, c.Result != history.Errored, replyAt(c))
			}
		case !rules.MustWork.In(&h.Scenario), event.StaysOnMachine(h, c):
		case c.ToPeer && c.Name != scenario.CallSend && c.Result != history.Unanswered:
			address, _, _ := strings.Cut(c.Key, "/")
			add("HTTP to "+address, !isBroken(c.Reply), c.Text+": "+c.Reply)
		case !c.IsCommand() || c.Result == history.Unanswered || c.Result == history.Postponed:
		case c.Script != "":
			add("script "+c.Script[:min(len(c.Script), 8)], c.Result != history.Errored, replyAt(c))
		case c.Name == "SET" || c.Name == "SETNX" || j.rules.IsLockKey(c.Key):
			add(c.Name+" "+aim.Family(c.Key), c.Result != history.Errored, replyAt(c))
		}
	}
}

// addExchanges notes whether the code has tried to reach another machine, and whether it has exchanged anything with one.
func (j *Judge) addExchanges(e *Evidence, o *Outcome) {
	h, tried, reached := o.History, false, false
	fail := func(name, why string) {
		if !j.rules.MayFail(name) {
			tried = true
			note(&e.Addresses, name, false)
			e.noteError(name, why)
		}
	}
	for name, why := range o.notes.Unreached {
		fail(name, fmt.Sprintf("%s was never reached: %s.", name, why))
	}
	for i := range h.Calls {
		switch c := &h.Calls[i]; {
		case !event.IsRequest(c) || event.StaysOnMachine(h, c) || event.IsPing(c):
		case event.IsToStore(h, c) && c.Result == history.Unanswered:
			tried = true
		case c.Name == scenario.CallSend && strings.HasPrefix(c.Reply, `"HTTP/1.`) && !strings.Contains(c.Text, "HTTP/1."):
			fail(c.Key, c.Key+" speaks plain HTTP, and the code speaks TLS or another protocol to it.")
		case c.ToPeer && c.Name != scenario.CallSend && c.Result == history.Unanswered:
			address, _, _ := strings.Cut(c.Key, "/")
			if tried = tried || !j.rules.MayFail(address); !reached {
				e.Unanswered = max(e.Unanswered, address)
			}
		case c.IsCommand() && c.Result == history.Unanswered:
			tried = true
		default:
			reached = true
		}
	}
	e.Attempts += oneIf(tried)
	e.Exchanges += oneIf(reached)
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

func (e *Evidence) noteError(name, text string) {
	if e.Errors == nil {
		e.Errors = map[string]string{}
	}
	e.Errors[name] = max(e.Errors[name], text)
}

// unreachable returns the error of an address that was dialled and never reached, or "".
func (e *Evidence) unreachable() string {
	if address, found := firstFalse(e.Addresses); found {
		return e.Errors[address]
	}
	return ""
}

// noteCalmExit is for the calmest run of a space. With a Skew or a Latency, that is not faultless, so an exit with an error
// has not failed it.
func (e *Evidence) noteCalmExit(o *Outcome) {
	if x := o.notes.Exit; x != nil && !o.Failed() && o.onlyDrifts() {
		name := o.Scenario.Clients[x.Client].Name
		e.CalmExit = &Inconclusive{name + " " + x.How + " even without faults", "Its last lines:\n" + strings.Join(o.lastLines(name), "\n")}
	}
}

// onlyDrifts reports whether nothing else happens to the machines or their messages.
func (o *Outcome) onlyDrifts() bool {
	sc := &o.Scenario
	return len(sc.Aimed)+len(sc.Network.Cuts)+sc.Network.Request.LossPPM+sc.Network.Request.SlowPPM == 0 &&
		!slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind != fault.Rate })
}
