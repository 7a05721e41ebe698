package replay

import (
	"fmt"
	"io"
	"strings"

	"driftlock/internal/job"
	"driftlock/sim/replay/internal/lookup"
	"driftlock/sim/replay/internal/playback"
	"driftlock/sim/scenario"

	"github.com/spf13/cobra"
)

type scenariosFlags struct {
	all, json bool
	find      string
}

func scenariosCommand() *cobra.Command {
	var f scenariosFlags
	cmd := &cobra.Command{
		Use:   "scenarios",
		Short: "List the built-in scenarios, which show how locks fail",
		Long: `scenarios lists the built-in scenarios. Each is a small example of how a lock
fails or holds, such as a slow clock, a paused holder or a server that restarts.
Without flags it lists a dozen to begin with. "replay run NAME" runs one.`,
		Example: `  # List the scenarios in which something restarts.
  {replay} scenarios --find restart

  # List them all.
  {replay} scenarios --all`,
		RunE: f.run,
	}
	fl := cmd.Flags()
	fl.StringVar(&f.find, "find", "", "list only the scenarios with this `text` in their name or description")
	fl.BoolVar(&f.all, "all", false, "list all scenarios, and check that each ends as expected")
	fl.BoolVar(&f.json, "json", false, "print the result as JSON")
	return cmd
}

// run lists the catalogue. With --all it runs the scenarios too, and fails if one is not as expected.
func (f *scenariosFlags) run(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("scenarios takes no argument, and got %q.\nTo list the scenarios: %s\nTo run one: %s",
			args, commandLine("scenarios"), commandLine("run", "NAME"))
	}
	chosen, err := f.choose()
	switch {
	case err != nil:
		return err
	case f.json && f.all:
		return checkAsJSON(cmd, chosen)
	case f.json:
		return listAsJSON(cmd.OutOrStdout(), chosen)
	case f.all:
		return listAndCheck(cmd, chosen)
	case f.find != "":
		return listScenarios(cmd.OutOrStdout(), chosen)
	}
	return listHighlights(cmd.OutOrStdout(), chosen)
}

// checkAsJSON runs scenarios, and prints for each what "run --json" does.
func checkAsJSON(cmd *cobra.Command, chosen []playback.Source) error {
	var status error
	for _, s := range chosen {
		r, err := view{json: true}.show(cmd, s)
		if err != nil {
			return err
		}
		if r.Unexpected() != nil {
			status = errViolation
		}
	}
	return status
}

// listAndCheck lists scenarios, runs them, and names those that do not end as expected.
func listAndCheck(cmd *cobra.Command, chosen []playback.Source) error {
	if err := listScenarios(cmd.OutOrStdout(), chosen); err != nil {
		return err
	}
	var status error
	for _, s := range chosen {
		r, err := s.Run(printPanics)
		if err != nil {
			return err
		}
		if unexpected := r.Unexpected(); unexpected != nil {
			cmd.Printf("%s: %s\n", s.Name, strings.Join(unexpected, "; "))
			status = errViolation
		}
	}
	if status == nil {
		cmd.Printf("All %d scenarios ran as expected.\n", len(chosen))
	}
	return status
}

// choose returns the scenarios that --find leaves.
func (f *scenariosFlags) choose() (chosen []playback.Source, err error) {
	for _, name := range lookup.Names() {
		sc, err := lookup.Scenario(name)
		if err != nil {
			return nil, err
		}
		if strings.Contains(strings.ToLower(name+" "+sc.About), strings.ToLower(f.find)) {
			chosen = append(chosen, playback.Source{Name: name, Scenario: sc})
		}
	}
	if chosen == nil {
		return nil, fmt.Errorf("--find: no scenario mentions %q", f.find)
	}
	return chosen, nil
}

func listAsJSON(w io.Writer, chosen []playback.Source) error {
	for _, s := range chosen {
		sc := s.Scenario
		err := job.WriteJSON(w, struct {
			Scenario string           `json:"scenario"`
			About    string           `json:"about"`
			Source   string           `json:"source"`
			Expect   *scenario.Expect `json:"expect"`
			Argv     []string         `json:"argv"`
		}{s.Name, sc.About, sc.Source, sc.Expect, argv(s.RunArgs()...)})
		if err != nil {
			return err
		}
	}
	return nil
}
