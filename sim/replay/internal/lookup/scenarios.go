// Package lookup has the scenarios and spaces that the command line knows by name, and the changes
// that --set makes to them.
package lookup

import (
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"driftlock/sim/internal/generate/catalog"
	"driftlock/sim/replay/internal/cli"
	"driftlock/sim/scenario"
)

// Names returns the names of all scenarios, sorted.
func Names() []string {
	names, _ := fs.Glob(catalog.Files, "*.json") // fails only for a bad pattern
	for i, name := range names {
		names[i] = strings.TrimSuffix(name, ".json")
	}
	slices.Sort(names)
	return names
}

// Match returns the scenario with that name, or else those whose names begin so. A whole first word
// goes before a part of one: "g1" does not match "g14-suspend". A number such as 44 stands for "s44".
func Match(name string) []string {
	name = cli.Keyword(name)
	if slices.Contains(Names(), name) {
		return []string{name}
	}
	prefixes := []string{name + "-", name}
	if n, err := strconv.Atoi(name); err == nil {
		prefixes = []string{fmt.Sprintf("s%d-", n), fmt.Sprintf("s%02d-", n)}
	}
	for _, prefix := range prefixes {
		found := slices.DeleteFunc(Names(), func(known string) bool { return !strings.HasPrefix(known, prefix) })
		if len(found) > 0 && name != "" {
			return found
		}
	}
	return nil
}

// Scenario returns the scenario with one of Names.
func Scenario(name string) (scenario.Scenario, error) {
	text, err := catalog.Files.ReadFile(name + ".json")
	if err != nil {
		return scenario.Scenario{}, err
	}
	return scenario.Parse(name, text)
}

// Change sets fields of a scenario, each given as FIELD=VALUE.
func Change(sc scenario.Scenario, set []string) (scenario.Scenario, error) {
	if len(set) == 0 {
		return sc, nil
	}
	values := make(map[string]string)
	for _, s := range set {
		field, value, ok := strings.Cut(s, "=")
		if !ok {
			return sc, fmt.Errorf("--set %s: write FIELD=VALUE, such as lock.factor=0.1", s)
		}
		values[field] = value
	}
	sc.Expect, sc.Cause, sc.About, sc.FailedCheck = nil, nil, "", "" // they describe the scenario before the change
	sc, err := sc.With(values)
	if err != nil {
		return sc, fmt.Errorf("after --set: %w", err)
	}
	return sc, nil
}
