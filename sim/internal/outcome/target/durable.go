package target

import (
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

// Forgets reports whether a server loses data in a scenario.
func Forgets(sc scenario.Scenario) bool {
	_, changed := WithDurableServers(sc)
	return changed
}

// WithDurableServers returns a scenario without its losses of data, and whether it had any. A store has none: it keeps
// what it has committed, also when it crashes.
func WithDurableServers(original scenario.Scenario) (sc scenario.Scenario, forgets bool) {
	sc = original.Clone()
	isHost := func(name string) bool {
		return slices.ContainsFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == name && c.Host && c.Store == "" })
	}
	var kept []scenario.Fault
	for _, f := range sc.Faults {
		n := slices.IndexFunc(sc.Nodes, func(n scenario.Node) bool { return n.Name == f.On })
		serverLoses := n >= 0 && f.Loses(&sc.Nodes[n])
		hostLoses := isHost(f.On) && fault.Of(f.Kind).Has(fault.EndsProgram) // its data is in its memory
		forgets = forgets || serverLoses || hostLoses
		switch {
		case n >= 0 && f.Kind == fault.Crash: // a durable server still crashes, but loses no write
			f.By = 0
			kept = append(kept, f)
		case !serverLoses && !hostLoses:
			kept = append(kept, f)
		}
	}
	for i := range sc.Nodes {
		sc.Nodes[i].Persistence = node.Always
	}
	sc.Faults = kept
	sc.Aimed = slices.DeleteFunc(sc.Aimed, func(a scenario.Aimed) bool {
		return a.Kind == fault.FailoverAfter || a.Kind == scenario.CrashAfter && isHost(a.On)
	})
	return sc, forgets || len(sc.Aimed) < len(original.Aimed)
}
