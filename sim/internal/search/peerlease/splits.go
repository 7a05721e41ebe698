package peerlease

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// An isolated holder gets no replies, so it stops even if it counts them wrongly. This file leaves it some peers:
//
//	c1 c2 | c3 c4 c5    two groups: c1 must not go on leading with the votes of a minority
//	c1 | c3             one link: c3 misses its leader, and the others must not help it to take over
//
// Neither needs Process.Promises. Without it, a split lasts long enough for a rival to be elected.

const (
	splitTTLs        = 5 // the old lease must run out, and an election may take several rounds after that
	maxSplitsOfShape = 4 // that is one for each other peer in a cluster of five
)

// Terms returns the leases of a run whose holders have sent requests to their peers. It leaves out those of the recovery
// period, in which no fault may begin.
func Terms(run *outcome.Outcome) []invariants.Lease {
	if !rules.IsService(&run.Scenario) {
		return nil
	}
	asksPeers := map[string]bool{}
	for i := range run.History.Calls {
		if call := &run.History.Calls[i]; isToPeer(run.History, call) {
			asksPeers[run.Scenario.Clients[call.Client].Name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(run.Verdict.Leases), func(term invariants.Lease) bool {
		return !asksPeers[term.Client] || term.Granted >= rules.RecoveryFrom(&run.Scenario)
	})
}

func isToPeer(h *history.History, call *history.Call) bool {
	return call.ToPeer && event.IsRequest(call) && !event.StaysOnMachine(h, call) && !event.Callee(h, call).Host
}

// Splits returns the scenarios that repeat a passing run until a term has begun, and then part its holder from some peers.
func Splits(sp space.Space, passed *outcome.Outcome, term invariants.Lease) (splits []scenario.Scenario) {
	// Later faults of the original run would only hide the effect.
	at, sc := clock.Duration(term.Granted+1), passed.Scenario.Clone()
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.At >= at })

	editor := target.NewEditor(sp)
	add := func(from, to []string) {
		if split, ok := editor.WithCuts(sc, network.Cut{From: from, To: to, At: at, For: splitTTLs * sc.Lock.TTL}); ok {
			splits = append(splits, split)
		}
	}
	var peers []string
	for _, c := range sc.Clients {
		if !c.Host && c.Name != term.Client {
			peers = append(peers, c.Name)
		}
	}
	holder := []string{term.Client}
	allies := (len(peers) - 1) / 2 // the most that leave the holder without a majority
	count := min(len(peers), maxSplitsOfShape)
	for i := range count {
		first := i * len(peers) / count // so each peer is an ally in some split, even in a large cluster
		rotated := slices.Concat(peers[first:], peers[:first])
		add(holder, rotated[:1])
		if allies > 0 {
			add(slices.Concat(holder, rotated[:allies]), rotated[allies:])
		}
	}
	return splits
}

// RandomSplit returns one of those scenarios for one run in four. The run's seed chooses.
func RandomSplit(sp space.Space, passed *outcome.Outcome) (scenario.Scenario, bool) {
	random := space.Seeded(passed.Scenario.Seed)
	if random.Int("splits", 0, 3) > 0 {
		return scenario.Scenario{}, false
	}
	terms := Terms(passed)
	if len(terms) == 0 {
		return scenario.Scenario{}, false
	}
	splits := Splits(sp, passed, terms[random.Int("term", 0, int64(len(terms)-1))])
	if len(splits) == 0 {
		return scenario.Scenario{}, false
	}
	return splits[random.Int("split", 0, int64(len(splits)-1))], true
}
