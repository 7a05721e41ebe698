package rules

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestManualHasTheExcuses: docs/reference/warnings.md has a row for each excuse that covers an invariant, in the table that
// says whether the test still fails.
func TestManualHasTheExcuses(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/warnings.md")
	if err != nil {
		t.Fatal(err)
	}
	for heading, excuses := range map[string][]ExcuseRow{
		"Broken assumptions": Excuses[:PausedSection], // the lock's assumptions come first
		"Excuses":            Excuses[PausedSection:],
	} {
		var rows strings.Builder
		for _, x := range excuses {
			if len(x.Invariants) > 0 {
				fmt.Fprintf(&rows, "| `%s` | %s | %s |\n", x.Name, covered(x), x.Sentence)
			}
		}
		_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		if !strings.Contains(section, "---|\n"+rows.String()+"\n") {
			t.Errorf("the section %q of docs/reference/warnings.md has no table with just these rows:\n%s", heading, &rows)
		}
	}
}

// TestManualHasEachWarning: docs/reference/warnings.md lists each warning in its group, and has a fix for it.
func TestManualHasEachWarning(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/warnings.md")
	if err != nil {
		t.Fatal(err)
	}
	_, notes, _ := strings.Cut(string(page), "\n## Notes\n")
	for _, w := range Warnings {
		isAmongNotes := strings.Contains(notes, "### "+string(w)+"\n")
		if fails := slices.Contains(Failing, w); fails == isAmongNotes {
			t.Errorf("%s is in the wrong section: only a warning that fails no test belongs under Notes", w)
		}
		_, entry, _ := strings.Cut(string(page), "### "+string(w)+"\n")
		entry, _, _ = strings.Cut(entry, "\n#")
		if !strings.Contains(entry, "**Fix:**") {
			t.Errorf("%s has no entry with a fix", w)
		}
	}
}

func covered(x ExcuseRow) string {
	if len(x.Invariants) == len(every()) {
		return "any violation"
	}
	var names []string
	if len(x.Invariants) >= len(exclusion) && slices.Equal(x.Invariants[:len(exclusion)], exclusion) {
		names, x.Invariants = []string{"exclusion"}, x.Invariants[len(exclusion):]
	}
	for _, i := range x.Invariants {
		names = append(names, "`"+i.String()+"`")
	}
	return strings.Join(names, ", ")
}
