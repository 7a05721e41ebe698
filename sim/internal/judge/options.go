package judge

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/base/topology"
	"driftlock/sim/internal/goruntime/fullmode"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
)

// CheckOptions returns an error if an option could not be honoured.
func CheckOptions(hasWorkload bool, options []world.Option) error {
	switch {
	case fullmode.Refusal != nil:
		return fullmode.Refusal
	case slices.ContainsFunc(options, func(o world.Option) bool { return o == nil }):
		return errors.New("an option is nil")
	case world.RulesOf(options...).Invalid != nil:
		return world.RulesOf(options...).Invalid
	case !hasWorkload && len(world.RulesOf(options...).Hosts) > 0:
		return errors.New("a host needs clients with a workload, which dial it")
	case !hasWorkload && world.RulesOf(options...).Control == config.On:
		return errors.New("simtest.Control needs a workload")
	case slices.ContainsFunc(world.RulesOf(options...).Accepted, func(a config.Accepted) bool { return a.Name == "" }):
		return errors.New("simtest.Accept needs the name of an invariant or a check, or a part of a message of p.Fatalf")
	case hasWorkload && world.RulesOf(options...).HasWorkload:
		return errors.New("the clients have a workload, and another in the option sim.Do: " +
			"leave one out, or give single clients theirs with sim.DoAs")
	}
	return checkProgramOptions(new(world.RulesOf(options...)))
}

// checkProgramOptions checks the options that make a client like a process in production.
func checkProgramOptions(r *config.Config) error {
	const needsMachines = `simtest.%s needs full simulation: add ` + fullmode.Import + ` to a test file, or run "go tool replay test"`
	malformed := slices.IndexFunc(r.Env, func(setting string) bool { return strings.Index(setting, "=") < 1 })
	switch {
	case r.Variables != nil && !runtimehook.Enabled():
		return fmt.Errorf(needsMachines, "OwnVariables")
	case len(r.Aliases) > 0 && !runtimehook.Enabled():
		return fmt.Errorf(needsMachines, r.Aliases[0].Option())
	case len(r.Users) > 0 && !runtimehook.Enabled():
		return fmt.Errorf(needsMachines, "Users")
	case malformed >= 0:
		return fmt.Errorf(`simtest.Env: %q must have the form "KEY=value"`, r.Env[malformed])
	case r.Variables != nil:
		return errors.Join(r.Variables.Check(), topology.CheckAliases(r.Aliases))
	case len(r.Env) > 0:
		return errors.New("simtest.Env needs the option simtest.OwnVariables(), without which programs share the test's environment")
	}
	return topology.CheckAliases(r.Aliases)
}
