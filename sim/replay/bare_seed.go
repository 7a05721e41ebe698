package replay

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"driftlock/sim/replay/internal/playback"
)

var (
	seedFlag      = regexp.MustCompile(`^--?(rapid\.)?seed(=|$)`)
	spaceFlag     = regexp.MustCompile(`^--?space(=|$)`)
	seedNumber    = regexp.MustCompile(`^\d+$`)
	seedWithSpace = regexp.MustCompile(`^[^-:][^:]*:\d+(,|$)`) // such as tame:9, or tune:7,drift=1%
)

// explainBareSeed returns an error with the command that works if a command line has a seed in place of a command, as
// "replay 42", "replay -seed 42" and "replay tame:9" do. Otherwise it returns nil.
func explainBareSeed(args []string) error {
	if len(args) == 0 {
		return nil
	}
	seed, flags := seedFlag.ReplaceAllString(args[0], ""), args[1:]
	if seed == "" && len(flags) > 0 {
		seed, flags = flags[0], flags[1:]
	}
	needsRun := func(words ...string) error {
		command := commandLine(slices.Concat([]string{"run"}, words, flags)...)
		return fmt.Errorf("%s is a seed, not a command.\nTo replay it: %s", seed, command)
	}
	switch {
	case seedWithSpace.MatchString(seed):
		return needsRun(seed)
	case !seedNumber.MatchString(seed):
		return nil
	case strings.Contains(args[0], "rapid."):
		return fmt.Errorf("%s: %s", seed, playback.AboutRapidsSeed)
	case slices.ContainsFunc(flags, spaceFlag.MatchString):
		return needsRun("--seed", seed)
	}
	return playback.SeedWithoutSpace(seed, flags...)
}
