package replay

import (
	"maps"

	"driftlock/internal/job"
	"driftlock/sim/internal/sweep"
	"driftlock/sim/replay/internal/cli"

	"github.com/spf13/cobra"
)

// What became of the commands and flags of earlier releases. None of them shows in the help.

const (
	usePage     = "use --html FILE, which renders the run as an HTML report"
	useSet      = "use replay run SCENARIO --set FIELD=VALUE; its line Prevent names the changes that help"
	useDrift    = "use --drift, which bounds all clocks and tries their worst case"
	useJump     = "use --clock-error with half the sum of the clock steps within one TTL: see docs/tuning.md#clocks-that-step"
	useWorst    = "use --factor F --runs N; tune covers the worst case, and estimates no probability"
	useFlawed   = `use replay search --space tame --set lock.kind=flawed --set 'lock.flaws=["NAME"]'`
	useMoreRuns = "use more --seeds; every space already generates values at the limits"
)

// spellings are by command.
func spellings() map[string]cli.Spellings {
	tuneAliases := map[string]string{"slew-max": "clock-error", "timeout": "node-timeout"}
	maps.Copy(tuneAliases, sweep.Aliases)
	return map[string]cli.Spellings{
		"diff": {Removed: map[string]string{"with": useSet}},
		"run": {Removed: map[string]string{
			"only":     "use --all | grep NAME",
			"perfetto": usePage,
			"record":   "use --print > FILE, since the scenario reproduces the run, or --all > FILE for every event",
			"stop-at":  "use --at STEP",
			"twice":    `use --json twice, and compare "hash"`,
			"with":     useSet,
		}},
		"search": {Aliases: map[string]string{"seed": "first"}, Removed: map[string]string{
			"flaw":     useFlawed,
			"guided":   useMoreRuns,
			"perfetto": usePage,
			"sampling": useMoreRuns,
		}},
		"scenarios": {Removed: map[string]string{"compare": useSet, "perfetto": usePage, "with": useSet}},
		"shrink":    {Removed: map[string]string{"perfetto": usePage, "with": useSet}},
		"tune": {Aliases: tuneAliases, Hints: sweep.Hints, Removed: map[string]string{
			"client-drift": useDrift,
			"node-drift":   useDrift,
			"law":          useDrift,
			"slew":         useDrift,
			"step":         useJump,
			"step-share":   useJump,
			"target":       useWorst,
			"confidence":   useWorst,
			"expiry":       "use replay tune without it: keys always expire up to 1ms early, the worse case",
			"renew":        "use tune.Experiment in Go, with a workload that passes redlock.WithRenewInterval",
		}},
	}
}

// removedCommands has commands and help topics.
var removedCommands = map[string]string{
	"flaws":       useFlawed,
	"debugging":   "use docs/replay.md",
	"exit-status": "use replay --help",
	"files":       "use docs/reference/command-line.md",
	"invariants":  "use docs/reference/rules.md",
	"json":        "use docs/reference/command-line.md",
	"scenario":    "use docs/reference/scenario-format.md, or replay scenarios for the catalogue",
	"spaces":      "use replay search --help",
	"story":       "use docs/replay.md",
}

func addFormerNames(root *cobra.Command) {
	byCommand := spellings()
	for _, cmd := range root.Commands() {
		s := byCommand[cmd.Name()]
		hints := guessesIn(cmd.Name())
		maps.Copy(hints, s.Hints)
		s.Hints = hints
		s.Apply(cmd)
	}
	cli.Spellings{}.Apply(root)
	root.AddCommand(&cobra.Command{
		Use:    "version",
		Hidden: true,
		Run:    func(cmd *cobra.Command, _ []string) { cmd.Println("replay", job.Build()) },
	})
	for name, instead := range removedCommands {
		root.AddCommand(&cobra.Command{
			Use:                name,
			Hidden:             true,
			DisableFlagParsing: true,
			RunE:               func(*cobra.Command, []string) error { return cli.Removed(`"`+name+`"`, instead) },
		})
	}
}
