package coverage

import (
	"slices"

	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
)

// Delays, losses and partitions reach only code that sends something. Say the replicas of a test share a fake store in
// memory, and call its methods directly. No fault of the network can come between them and the store, so a pass says
// nothing about such faults. This file counts what the code sends to other machines, so that a message can begin with:
//
//	No client has sent any request, so no delay, loss or partition has reached the code.

var trafficAnalyzer = analyzer{observe: func(e *Evidence, r run) { e.Traffic.addTraffic(r) }}

// traffic counts what the clients have sent in the random scenarios.
type traffic struct {
	UsedRedis int `json:"used_redis,omitzero"` // runs in which the code has sent something to a server, other than to a fake
	Mute      int `json:"mute,omitzero"`       // runs in which no client has sent anything
	Commands  int `json:"commands,omitzero"`   // messages that the code has sent to Redis by itself
	Requests  int `json:"requests,omitzero"`   // to other clients and hosts
	OfUsers   int `json:"of_users,omitzero"`   // those that users have sent
	FakeCalls int `json:"fake_calls,omitzero"` // of sim.Call
}

func (e *traffic) addTraffic(r run) {
	if r.isAimed {
		return
	}
	h := r.History
	e.UsedRedis += oneIf(len(event.RolesOf(h).Redis) > 0)
	e.Mute += oneIf(r.HasWorkload && !slices.ContainsFunc(h.All, isDeparture))
	for i := range h.All {
		switch x := &h.All[i]; x.Kind {
		case history.Sent:
			e.Commands += oneIf(x.Op == lockop.OpCommand)
		case history.Requested:
			leaves := int(x.Node) != h.Scenario.PlaceOf(int(x.Client))
			e.Requests += oneIf(leaves)
			e.OfUsers += oneIf(leaves && h.Scenario.Clients[x.Client].User)
		}
	}
	for _, calls := range event.FakeCalls(h) {
		e.FakeCalls += calls
		e.Commands -= calls // their events are those of commands
	}
}

// isDeparture reports whether a client sends something with an event, or tries to.
func isDeparture(e history.Event) bool {
	return e.Kind == history.Sent || e.Kind == history.Requested || e.Kind == history.Carried || e.Kind == history.Wrote
}

// ifMute returns two sentences and a space if no client has sent any request, and otherwise "". Then no fault of the
// network can have reached the code, which comes before any other advice.
func (e *Evidence) ifMute() string {
	const text = "No client has sent any request, so no delay, loss or partition has reached the code. " +
		"If it uses a fake in memory, call that with sim.Call: see docs/testing.md#fakes. "
	return prose.If(e.Runs > 0 && e.Traffic.Mute == e.Runs && e.Answers.Exchanges == 0, text)
}

// ownRequests counts the requests between machines without the requests of users, which do not show that the code
// reaches any machine.
func (e *traffic) ownRequests() int {
	return e.Requests - e.OfUsers + e.FakeCalls
}
