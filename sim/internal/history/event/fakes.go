package event

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/scenario"
)

// IsToFake reports whether sim.Call has made a call. In most respects it counts as a Redis command.
func IsToFake(c *history.Call) bool { return c.Name == fault.AtFake && c.IsCommand() }

// IsInFake reports whether a call is a read or a write of a resource that a fake has made. Trip.For names the call of that fake.
func IsInFake(c *history.Call) bool { return IsLocal(c.Name) && c.Trip.IsAside }

// IsToRedis reports whether a call is a command that a Redis client has sent.
func IsToRedis(c *history.Call) bool { return c.IsCommand() && !IsToFake(c) }

// NameOf returns what a report calls a call. For a fake, that is the user's name for the operation, and for mail its kind.
func NameOf(c *history.Call) string {
	if _, kind, _ := fault.CutMailKey(c.Key); c.Trip.IsMail {
		return kind
	}
	if IsToFake(c) {
		return c.Key
	}
	return c.Name
}

// FakeCalls returns how many calls of sim.Call each server was sent, or nil if there was none.
func FakeCalls(h *history.History) (counts []int) {
	for i := range h.Calls {
		c := &h.Calls[i]
		if !IsToFake(c) {
			continue
		}
		if counts == nil {
			counts = make([]int, len(h.Scenario.Nodes))
		}
		counts[h.Event(c.Step).Node]++
	}
	return counts
}

// Roles says what the servers of a run were for. One server can be both.
type Roles struct {
	Fakes []string // the code has called a fake there
	Redis []string // the code has sent something else there; in a run without a fake, all but the UnusedServers
}

// RolesOf returns those of a run.
func RolesOf(h *history.History) (r Roles) {
	calls := FakeCalls(h)
	if calls == nil {
		for _, n := range Participants(h).Nodes {
			r.Redis = append(r.Redis, n.Name)
		}
		return r
	}
	sent := make([]int, len(calls))
	for i := range h.All {
		if e := &h.All[i]; e.Kind == history.Sent {
			sent[e.Node]++
		}
	}
	for i, n := range h.Scenario.Nodes {
		if calls[i] > 0 {
			r.Fakes = append(r.Fakes, n.Name)
		}
		if sent[i] > calls[i] {
			r.Redis = append(r.Redis, n.Name)
		}
	}
	return r
}

// FakesText returns a phrase such as "a fake on A".
func (r Roles) FakesText() string {
	if len(r.Fakes) == 1 {
		return "a fake on " + r.Fakes[0]
	}
	return "fakes on " + scenario.Names(r.Fakes)
}

// IsRedis reports whether a server is among those for Redis.
func (r Roles) IsRedis(name string) bool { return slices.Contains(r.Redis, name) }
