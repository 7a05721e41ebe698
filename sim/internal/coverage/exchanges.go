package coverage

import (
	"cmp"
	"fmt"
	"strings"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// This file notices code that tries to reach other machines, and never gets an answer. Say the code speaks TLS to a host
// that serves plain HTTP. Its connections open, but no request is ever answered, so no run can violate an invariant. The
// test then fails with "the code exchanged nothing with any machine".

var exchangeAnalyzer = analyzer{observe: (*Evidence).addExchanges}

type exchanges struct {
	Unanswered string `json:"unanswered,omitzero"` // an address to which the code has sent an HTTP request in vain
	Attempts   int    `json:"attempts,omitzero"`   // runs in which the code tried to reach another machine
	Exchanges  int    `json:"exchanges,omitzero"`  // and in which one has answered it in its protocol
	Served     bool   `json:"served,omitzero"`     // a user has had an answer
}

// addExchanges notes whether the code has tried to reach another machine, and whether it has exchanged anything with one.
// Users count apart, because the answers that they get do not show that the code reaches its own servers.
func (e *Evidence) addExchanges(r run) {
	var code, users struct{ tried, reached bool }
	h, side := r.History, &code
	fail := func(name, why string) {
		if !r.Config.MayFail(name) {
			side.tried = true
			addAt(&e.Reach.Addresses, name, false)
			addAt(&e.Reach.Errors, name, why)
		}
	}
	for name, why := range r.Notes.Unreached {
		fail(name, fmt.Sprintf("%s was never reached: %s.", name, why))
	}
	for i := range h.Calls {
		c := &h.Calls[i]
		side = &code
		if h.Scenario.Clients[c.Client].User {
			side = &users
		}
		switch {
		case !event.IsRequest(c) || event.StaysOnMachine(h, c) || event.IsPing(c):
		case event.IsToStore(h, c) && c.Result == history.Unanswered:
			side.tried = true
		case c.Name == scenario.CallSend && strings.HasPrefix(c.Reply, `"HTTP/1.`) && !strings.Contains(c.Text, "HTTP/1."):
			fail(c.Key, c.Key+" speaks plain HTTP, and the code speaks TLS or another protocol to it.")
		case c.ToPeer && c.Name != scenario.CallSend && c.Result == history.Unanswered:
			address, _, _ := strings.Cut(c.Key, "/")
			side.tried = side.tried || !r.Config.MayFail(address)
			if !side.reached {
				e.Answers.Unanswered = max(e.Answers.Unanswered, address)
			}
		case c.IsCommand() && c.Result == history.Unanswered:
			side.tried = true
		default:
			side.reached = true
		}
	}
	e.Answers.Attempts += oneIf(code.tried)
	e.Answers.Exchanges += oneIf(code.reached)
	e.Answers.Served = e.Answers.Served || users.reached
}

func noExchange(e *Evidence, _ Claim) *Inconclusive {
	why := "No request was ever answered."
	if e.Answers.Unanswered != "" {
		why = e.Answers.Unanswered + " never answered an HTTP request. Does it speak another protocol?"
	}
	return because(e.Answers.Attempts > 0 && e.Answers.Exchanges == 0, "the code exchanged nothing with any machine", cmp.Or(e.Reach.unreachable(), why))
}

func unservedUsers(e *Evidence, _ Claim) *Inconclusive {
	return because(e.Reach.HasUsers && !e.Answers.Served, "no user got an answer", cmp.Or(e.Reach.unreachable(),
		"Do the users send a request, to a server that speaks their protocol?"))
}
