package space

import (
	"fmt"
	"slices"

	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
)

// Survivors is documented in package sim.
func (sp Space) Survivors(n int) Space {
	sp.survivors = &n
	return sp
}

func (sp *Space) checkSurvivors() error {
	if n := sp.fewestUp(); n < 1 || n > sp.clients[0] {
		return fmt.Errorf("%d survivors: must be from 1 to the fewest clients, which are %d", n, sp.clients[0])
	}
	return nil
}

// fewestUp returns how many clients must run for all of the recovery period.
func (sp *Space) fewestUp() int {
	if sp.survivors == nil {
		return 1
	}
	return *sp.survivors
}

// allRestart reports whether no client may stay down.
func (sp *Space) allRestart() bool {
	return sp.survivors == nil && sp.allows(restartClass) && slices.Contains(sp.always, restartClass)
}

// lacking returns how many more clients of a scenario would have to be up in the end.
func (sp *Space) lacking(sc *scenario.Scenario) int {
	up := 0
	for _, c := range sc.Clients {
		ended := slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.On == c.Name && staysDown(&f) })
		isAimedAt := slices.ContainsFunc(sc.Aimed, func(a scenario.Aimed) bool { return a.On == c.Name && leavesDown(a) })
		if !c.Host && !ended && !isAimedAt {
			up++
		}
	}
	return max(0, sp.fewestUp()-up)
}

func staysDown(f *scenario.Fault) bool { return fault.Of(f.Kind).Has(fault.EndsProgram) && f.For == 0 }

func leavesDown(a scenario.Aimed) bool { return fault.Aimed(a.Kind).Like == fault.Crash && a.For == 0 }

// spareSurvivors takes faults out until enough clients are up in the end.
func (d *draft) spareSurvivors() {
	sc := &d.sc
	if d.sp.lacking(sc) == 0 {
		return
	}
	clients, _ := sc.Machines()
	first := slices.Index(clients, d.client("survivor"))
	for i := 0; i < len(clients) && d.sp.lacking(sc) > 0; i++ {
		spared := clients[(first+i)%len(clients)]
		sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.On == spared && staysDown(&f) })
	}
}
