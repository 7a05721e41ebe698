package replay

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"driftlock/internal/job"
	"driftlock/sim/internal/base/spell"
	"driftlock/sim/replay/internal/cli"
	"driftlock/sim/replay/internal/lookup"
	"driftlock/sim/replay/internal/playback"
	"driftlock/sim/scenario"

	"github.com/spf13/cobra"
)

type scenariosFlags struct {
	view       view
	all, print bool
	find       string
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
	f.view.add(cmd)
	fl := cmd.Flags()
	fl.StringVar(&f.find, "find", "", "list only the scenarios with this `text` in their name or description")
	fl.BoolVar(&f.all, "all", false, "list all scenarios, and check that each ends as expected")
	fl.BoolVar(&f.print, "print", false, "print the scenario files")
	cli.Hide(fl, "print", "html")
	return cmd
}

// run lists the catalogue. With a name or --all it runs scenarios, and fails if one is not as expected.
func (f *scenariosFlags) run(cmd *cobra.Command, args []string) error {
	chosen, err := f.choose(args)
	if err != nil {
		return err
	}
	if f.view.html != "" && len(chosen) > 1 {
		return errors.New("--html renders one run: use replay run NAME --html FILE")
	}
	listed := len(args) == 0 && !f.all && !f.print
	if isTextList := len(args) == 0 && !f.print && !f.view.json; isTextList {
		switch {
		case listed && f.find == "":
			return listHighlights(cmd.OutOrStdout(), chosen)
		case listed:
			return listScenarios(cmd.OutOrStdout(), chosen)
		case len(chosen) > 1:
			return listAndCheck(cmd, chosen)
		}
	}
	var status error
	for _, s := range chosen {
		var r *playback.Run
		switch {
		case f.print:
			err = printScenario(cmd, s.Scenario)
		case listed:
			err = listAsJSON(cmd.OutOrStdout(), s)
		case len(chosen) == 1 || f.view.json:
			r, err = f.view.show(cmd, s)
		default:
			if r, err = s.Run(printPanics); err == nil {
				cmd.Printf("%-32s %s\n", s.Name, cmp.Or(strings.Join(r.Unexpected(), "; "), "as expected"))
			}
		}
		if err != nil {
			return err
		}
		if r != nil && r.Unexpected() != nil {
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

// choose returns the scenarios that the argument and --find leave.
func (f *scenariosFlags) choose(args []string) (chosen []playback.Source, err error) {
	names := lookup.Names()
	next := fmt.Sprintf("To list the scenarios: %s\nTo run one: %s", commandLine("scenarios"), commandLine("run", "NAME"))
	if len(args) > 1 {
		return nil, fmt.Errorf("scenarios has no subcommands, and got %q.\n%s", args, next)
	}
	if len(args) > 0 {
		if names = lookup.Match(args[0]); names == nil {
			return nil, fmt.Errorf("no scenario is called %q%s.\n%s", args[0], spell.Hint(args[0], lookup.Names()), next)
		}
	}
	for _, name := range names {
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

func listAsJSON(w io.Writer, s playback.Source) error {
	sc := s.Scenario
	return job.WriteJSON(w, struct {
		Scenario string           `json:"scenario"`
		About    string           `json:"about"`
		Source   string           `json:"source"`
		Expect   *scenario.Expect `json:"expect"`
		Argv     []string         `json:"argv"`
	}{s.Name, sc.About, sc.Source, sc.Expect, argv(s.RunArgs()...)})
}
