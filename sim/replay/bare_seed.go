package replay

// This file is about a command line that begins with a seed, such as "replay -seed 42".

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"driftlock/sim/replay/internal/playback"

	"github.com/spf13/cobra"
)

var (
	seedFlag      = regexp.MustCompile(`^--?seed(=|$)`)
	rapidSeedFlag = regexp.MustCompile(`^--?rapid\.seed(=|$)`)
	seedNumber    = regexp.MustCompile(`^\d+$`)
	seedWithSpace = regexp.MustCompile(`^[^-:][^:]*:\d+(,|$)`) // such as tame:9, or tune:7,drift=1%
)

// withImpliedRun puts "run" before a command line that has no command, but flags with --seed among them.
func withImpliedRun(root *cobra.Command, args []string) []string {
	isNamed := func(cmd *cobra.Command) bool { return slices.Contains(args, cmd.Name()) }
	if slices.ContainsFunc(args, seedFlag.MatchString) && strings.HasPrefix(args[0], "-") && !slices.ContainsFunc(root.Commands(), isNamed) {
		return append([]string{"run"}, args...)
	}
	return args
}

// explainBareSeed returns an error with the command that works if a command line has a seed in place of a command, as
// "replay 42" and "replay tame:9" do. Otherwise it returns nil.
func explainBareSeed(args []string) error {
	switch word := args[0]; {
	case rapidSeedFlag.MatchString(word):
		return fmt.Errorf("%s: %s", word, playback.AboutRapidsSeed)
	case seedNumber.MatchString(word), seedWithSpace.MatchString(word):
		return fmt.Errorf("%s is a seed, not a command.\nTo replay it: %s", word, commandLine(append([]string{"run"}, args...)...))
	}
	return nil
}
