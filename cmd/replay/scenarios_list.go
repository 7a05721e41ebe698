package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"driftlock/cmd/replay/internal/playback"
	"driftlock/sim/story"
)

// A family is the scenarios of the catalogue whose names begin alike.
type family struct {
	names   *regexp.Regexp
	heading string
}

// families are in the order of the list. A scenario belongs to the last one that matches.
var families = []family{
	{regexp.MustCompile(``), "Examples"},
	{regexp.MustCompile(`^doc-`), "Textbook failures (doc-)"},
	{regexp.MustCompile(`^fault-`), "What each kind of fault does (fault-)"},
	{regexp.MustCompile(`^flaw-`), "What each bug in a lock does (flaw-)"},
	{regexp.MustCompile(`^[dg]\d`), "Worked examples of the drift formula (d and g, with a number)"},
	{regexp.MustCompile(`^s\d`), "A survey of how locks fail (s, with a number)"},
}

func familyOf(name string) (index int) {
	for i, f := range families {
		if f.names.MatchString(name) {
			index = i
		}
	}
	return index
}

// listFailures prints the scenarios that violate an invariant, by family and within 80 columns.
func listFailures(w io.Writer, all []playback.Source) error {
	all = slices.DeleteFunc(slices.Clone(all), func(s playback.Source) bool {
		return s.Scenario.Expect.OK || strings.HasSuffix(s.Name, "-strict") // a variant with other rounding
	})
	if len(all) == 0 {
		return errors.New("--find: only scenarios that pass mention that; --json lists them")
	}
	var text strings.Builder
	for i, f := range families {
		heading := f.heading + ":\n"
		for _, s := range all {
			if familyOf(s.Name) == i {
				text.WriteString(heading)
				heading = ""
				writeEntry(&text, s)
			}
		}
		if heading == "" {
			text.WriteString("\n")
		}
	}
	_, err := fmt.Fprintf(w, "%sTo see one happen: %s run NAME\n", &text, self())
	return err
}

func writeEntry(text *strings.Builder, s playback.Source) {
	const column = 22
	head := "  " + s.Name + "  "
	if len(head) > column {
		text.WriteString("  " + s.Name + "\n")
		head = ""
	}
	about, _, _ := strings.Cut(s.Scenario.About, "\n")
	story.Para(text, fmt.Sprintf("%-*s", column, head), strings.ReplaceAll(about, " %", "%")) // never split "8 %"
}
