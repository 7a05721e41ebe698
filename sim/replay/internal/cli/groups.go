package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const groupKey = "group"

// Group lets add add some flags, and puts them under a heading in the help.
func Group(fl *pflag.FlagSet, heading string, add func()) {
	known := make(map[*pflag.Flag]bool)
	fl.VisitAll(func(f *pflag.Flag) { known[f] = true })
	add()
	fl.VisitAll(func(f *pflag.Flag) {
		if !known[f] {
			f.Annotations = map[string][]string{groupKey: {heading}}
		}
	})
}

// FlagHelp returns the help of a command's flags, group by group, for a terminal of 80 columns.
func FlagHelp(cmd *cobra.Command) string {
	var groups []*pflag.FlagSet
	byHeading := make(map[string]*pflag.FlagSet)
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		heading := "Flags"
		if group := f.Annotations[groupKey]; group != nil {
			heading = group[0]
		} else if len(groups) > 0 {
			heading = groups[len(groups)-1].Name() // --help comes last
		}
		if byHeading[heading] == nil {
			byHeading[heading] = pflag.NewFlagSet(heading, pflag.ContinueOnError)
			byHeading[heading].SortFlags = false
			groups = append(groups, byHeading[heading])
		}
		byHeading[heading].AddFlag(f)
	})
	var parts []string
	for _, group := range groups {
		parts = append(parts, group.Name()+":\n"+group.FlagUsagesWrapped(80))
	}
	return strings.TrimSpace(strings.Join(parts, "\n"))
}
