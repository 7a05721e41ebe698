package rules

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestManualHasTheExcuses: docs/reference/rules.md has a row for each excuse that covers an invariant, in the table that
// says whether the test still fails.
func TestManualHasTheExcuses(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	for heading, excuses := range map[string][]ExcuseRow{
		"Excuses that still fail a test": Excuses[:PausedSection], // the lock's assumptions come first
		"Excuses that fail no test":      Excuses[PausedSection:],
	} {
		var rows strings.Builder
		for _, x := range excuses {
			if len(x.Invariants) > 0 {
				fmt.Fprintf(&rows, "| `%s` | %s | %s |\n", x.Name, covered(x), x.Sentence)
			}
		}
		_, section, _ := strings.Cut(string(page), "### "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		if !strings.Contains(section, "---|\n"+rows.String()+"\n") {
			t.Errorf("the section %q of docs/reference/rules.md has no table with just these rows:\n%s", heading, &rows)
		}
	}
}

// TestManualHasEachWarning: docs/reference/warnings.md lists each warning in its group, and has a fix for it.
func TestManualHasEachWarning(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/warnings.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range Warnings {
		label := "These are notes"
		if slices.Contains(Failing, w) {
			label = "These fail a test"
		}
		group := regexp.MustCompile(label + `:[^.]*`).FindString(string(page))
		if !strings.Contains(group, "`"+string(w)+"`") {
			t.Errorf("%s is not listed after %q", w, label)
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
