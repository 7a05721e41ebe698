package replay

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/replay/internal/playback"
)

// A family is the scenarios of the catalogue whose names begin alike.
type family struct {
	names   *regexp.Regexp
	heading string
}

// families are in the order of the list. A scenario belongs to the last one that matches.
var families = []family{
	{regexp.MustCompile(``), "Examples"},
	{regexp.MustCompile(`^doc-`), "Usual examples from the Redlock specification and its critique (doc-)"},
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

// highlights are the scenarios to begin with. Each teaches another lesson, which fits on its line.
var highlights = []struct{ name, lesson string }{
	{"doc-validity-29198", "Passes: a TTL of 30 s leaves a validity of 29.198 s"},
	{"doc-three-of-five", "Passes: three of five servers are enough for the lock"},
	{"doc-reply-after-12s", "Passes: a quorum that answers too late grants no lock"},
	{"slow-clock", "A holder with a slow clock trusts an expired lock"},
	{"chrony-slew", "chrony speeds up a clock, and a key expires early"},
	{"fault-step-forward", "A server's clock jumps ahead, and a key expires early"},
	{"fault-suspend", "A holder's clock stops while its machine sleeps"},
	{"doc-pause-30s", "A paused holder writes after its lock has expired"},
	{"doc-fenced-off", "Passes: a fencing token stops that late write"},
	{"fault-crash", "A server restarts without its keys: two holders"},
	{"fault-failover", "A replica takes over without the key: two holders"},
	{"scheduled-job-locked", "A scheduled job runs twice, although it takes a lock"},
}

// listHighlights prints the highlights, and the size of each family, within 24 lines.
func listHighlights(w io.Writer, all []playback.Source) error {
	var text strings.Builder
	for _, h := range highlights {
		fmt.Fprintf(&text, "%-22s%s\n", h.name, h.lesson)
	}
	sizes := make([]int, len(families))
	for _, s := range all {
		sizes[familyOf(s.Name)]++
	}
	fmt.Fprintf(&text, "\n--all lists all %d scenarios, and --find TEXT searches them:\n", len(all))
	for i, f := range families {
		fmt.Fprintf(&text, "%4d  %s\n", sizes[i], f.heading)
	}
	return printList(w, text.String()+"\n")
}

func printList(w io.Writer, list string) error {
	_, err := fmt.Fprintf(w, "%sTo see one happen: %s run NAME\n", list, self())
	return err
}

// listScenarios prints scenarios by family, and within 80 columns.
func listScenarios(w io.Writer, all []playback.Source) error {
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
	return printList(w, text.String())
}

func writeEntry(text *strings.Builder, s playback.Source) {
	const column = 22
	head := "  " + s.Name + "  "
	if len(head) > column {
		text.WriteString("  " + s.Name + "\n")
		head = ""
	}
	about, _, _ := strings.Cut(s.Scenario.About, "\n")
	if s.Scenario.Expect.OK {
		about = "Passes. " + about
	}
	prose.Para(text, fmt.Sprintf("%-*s", column, head), strings.ReplaceAll(about, " %", "%")) // never split "8 %"
}
