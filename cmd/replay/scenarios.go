package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"driftlock/cmd/replay/internal/cli"
	"driftlock/cmd/replay/internal/lookup"
	"driftlock/cmd/replay/internal/playback"
	"driftlock/internal/job"
	"driftlock/sim/scenario"
	"driftlock/sim/spell"

	"github.com/spf13/cobra"
)

type scenariosFlags struct {
	view       view
	all, print bool
}

func scenariosCommand() *cobra.Command {
	var f scenariosFlags
	cmd := &cobra.Command{
		Use:   "scenarios",
		Short: "List known failures of locks",
		Long: `scenarios lists failures that locks have had, each with a name and what happens.
"replay run NAME" runs one.`,
		Example: `  replay scenarios | grep -i redis`,
		Args:    cobra.MaximumNArgs(1),
		RunE:    f.run,
	}
	f.view.add(cmd)
	fl := cmd.Flags()
	fl.BoolVar(&f.all, "all", false, "run the whole catalogue, and compare each run with its expect")
	fl.BoolVar(&f.print, "print", false, "print the scenario files")
	cli.Hide(fl, "all", "print", "html")
	return cmd
}

// run lists the catalogue. With a name or --all it runs scenarios, and fails if one is not as expected.
func (f *scenariosFlags) run(cmd *cobra.Command, args []string) error {
	names := lookup.Names()
	if len(args) > 0 {
		if names = lookup.Match(args[0]); names == nil {
			return fmt.Errorf("no scenario is called %q%s", args[0], spell.Hint(args[0], lookup.Names()))
		}
	}
	if f.view.html != "" && len(names) > 1 {
		return errors.New("--html draws one run: use replay run NAME --html FILE")
	}
	var status error
	for _, name := range names {
		sc, err := lookup.Scenario(name)
		if err != nil {
			return err
		}
		s := playback.Source{Name: name, Scenario: sc}
		var r *playback.Run
		switch {
		case f.print:
			err = printScenario(cmd, sc)
		case len(args) == 0 && !f.all:
			err = f.list(cmd, s)
		case len(names) == 1 || f.view.json:
			r, err = f.view.show(cmd, s)
		default:
			if r, err = s.Run(printPanics); err == nil {
				cmd.Printf("%-32s %s\n", name, cmp.Or(strings.Join(r.Unexpected(), "; "), "as expected"))
			}
		}
		if err != nil {
			return err
		}
		if r != nil && r.Unexpected() != nil {
			status = errBroke
		}
	}
	return status
}

// list prints the line of a scenario. The list for people has only failures.
func (f *scenariosFlags) list(cmd *cobra.Command, s playback.Source) error {
	sc := s.Scenario
	if f.view.json {
		return job.WriteJSON(cmd.OutOrStdout(), struct {
			Scenario string           `json:"scenario"`
			About    string           `json:"about"`
			Source   string           `json:"source"`
			Expect   *scenario.Expect `json:"expect"`
			Argv     []string         `json:"argv"`
		}{s.Name, sc.About, sc.Source, sc.Expect, argv(s.RunArgs()...)})
	}
	if sc.Expect.OK {
		return nil
	}
	about, _, _ := strings.Cut(sc.About, "\n")
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%-32s %s\n", s.Name, about)
	return err
}
