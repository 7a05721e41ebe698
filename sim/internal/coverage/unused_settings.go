package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file notices the settings of a test that have had no effect: code that never ran, and faults that never occurred.
// Each random run says which settings the test has given, and which of them it shows. Settings that contradict each
// other are refused before any run.

var settingAnalyzer = analyzer{
	add:      func(c *Coverage, r run) { c.Settings.add(r, c.Runs == 1) },
	join:     func(c, other *Coverage) { c.Settings.join(&other.Settings, c.Runs, other.Runs) },
	warnings: func(c *Coverage) Warnings { return c.Settings.warnings(c.Runs) },
}

type settingEffects struct {
	Settings settingUses `json:"settings,omitzero" join:"-"`
	Missing  []string    `json:"missing,omitzero" join:"-"` // classes that With asks for, and that no scenario has had
}

// A setting is a call in the test, such as DoAs("c1").
type setting struct {
	Method string `json:"method"`
	Arg    string `json:"arg,omitzero"` // the name of a machine
	Why    string `json:"why"`          // follows the call in the warning, and names the fix
}

// A settingUse counts the runs that were given a setting.
type settingUse struct {
	setting
	Runs    int  `json:"runs"`
	IsShown bool `json:"shown,omitzero"` // in some run
}

type settingUses []settingUse

// expect notes that a run was given a setting, and whether it shows the effect.
func (list *settingUses) expect(s setting, isShown bool) { list.add(settingUse{s, 1, isShown}) }

func (list *settingUses) add(more settingUse) {
	i := slices.IndexFunc(*list, func(use settingUse) bool { return use.setting == more.setting })
	if i < 0 {
		*list = append(*list, more)
		return
	}
	use := &(*list)[i]
	use.Runs += more.Runs
	use.IsShown = use.IsShown || more.IsShown
}

// add adds the settings of a random run. In a suite, the user has not chosen them.
func (c *settingEffects) add(r run, isFirstRun bool) {
	if r.isAimed || r.Config.Suite.IsSet {
		return
	}
	t, o := r.Test, r.Outcome
	sp := t.anySpace()
	c.addNamedClients(t, sp, &o.Scenario)
	if sp != nil {
		c.addMissing(t, sp.Missing(&o.Scenario), isFirstRun)
		c.addFaultlessHosts(t, sp, &o.Scenario)
	}
}

// join adds the settings of another shard. The two have made so many random runs.
func (c *settingEffects) join(other *settingEffects, runs, otherRuns int) {
	for _, use := range other.Settings {
		c.Settings.add(use)
	}
	switch {
	case runs == 0:
		c.Missing = other.Missing
	case otherRuns > 0:
		c.Missing = slices.DeleteFunc(c.Missing, func(class string) bool { return !slices.Contains(other.Missing, class) })
	}
}

// addNamedClients adds the calls of DoAs. The space is nil if it is not known.
func (c *settingEffects) addNamedClients(t Test, sp *space.Settings, sc *scenario.Scenario) {
	const why = `no client had that name, so its code never ran. Clients are called "c1", "c2" and so on, and Clients on ` +
		"the space sets their number."
	if len(t.Config.Named) == 0 {
		return
	}
	clients, _ := sc.Machines()
	for n := 1; sp != nil && n <= sp.MostClients; n++ { // the last client may be rare
		clients = append(slices.Clip(clients), "c"+strconv.Itoa(n))
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(t.Config.Named))) {
		c.Settings.expect(setting{"DoAs", name, why}, slices.Contains(clients, name))
	}
}

// addMissing notes which of the classes that With asks for no scenario has had so far.
func (c *settingEffects) addMissing(t Test, lacks []string, isFirstRun bool) {
	if isFirstRun {
		c.Missing = lacks
	}
	c.Missing = slices.DeleteFunc(c.Missing, func(class string) bool {
		isInSteps := !t.HasWorkload && (class == "fence" || class == "exit")
		return isInSteps || !slices.Contains(lacks, class)
	})
}

// addFaultlessHosts adds the hosts that the space does not know. A search adds all hosts to its space.
func (c *settingEffects) addFaultlessHosts(t Test, sp *space.Settings, sc *scenario.Scenario) {
	for _, host := range t.Config.Hosts {
		if sp.IsFaultFree || slices.Contains(sp.Hosts, host) || slices.Contains(t.Config.Users, host) {
			continue
		}
		why := fmt.Sprintf("that host got no faults, because the space does not know it. Add Hosts(%q) to the space.", host)
		isOnHost := func(f scenario.Fault) bool { return f.On == host }
		c.Settings.expect(setting{"Host", host, why}, slices.ContainsFunc(sc.Faults, isOnHost))
	}
}

// warnings are about the settings that no run has shown, if enough runs were given them.
func (c *settingEffects) warnings(runs int) (w Warnings) {
	byCall := func(a, b settingUse) int {
		return cmp.Or(cmp.Compare(a.Method, b.Method), cmp.Compare(a.Arg, b.Arg), cmp.Compare(a.Why, b.Why))
	}
	for _, use := range slices.SortedFunc(slices.Values(c.Settings), byCall) {
		isOfMachine := use.Method == "DoAs" || use.Method == "Host" // a stored record may have other settings
		w.addAbout(use.Method, isOfMachine && !use.IsShown && use.Runs >= EnoughRuns, rules.UnusedSetting,
			"%s(%q) did not have its effect in %d runs: %s", use.Method, use.Arg, use.Runs, use.Why)
	}
	for _, class := range c.Missing {
		w.AddIf(runs >= EnoughRuns, rules.UnusedClass, "With(%q) has had no effect. Check, Tame and Service leave out "+
			"faults that no lock tolerates, and a workload has none that are about a client's scripted steps. "+
			"To have them anyway, add them with Edit.", class)
	}
	return w
}
