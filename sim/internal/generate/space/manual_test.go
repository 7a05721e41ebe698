package space

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// The table in the manual has a row for each class, and promises no fault that a space lacks.
func TestManualHasEachClass(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/spaces.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| `Service` | `Drift` | `Tame` | `Faulty` |\n|---|---|---|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	var listed []string
	for row := range strings.Lines(table) {
		cells := strings.Split(strings.Trim(row, "| \n"), " | ")
		for class := range strings.SplitSeq(strings.ReplaceAll(cells[0], "`", ""), ", ") {
			listed = append(listed, class)
			for i, sp := range []Space{Service(), DriftCovered(), Tame(), Faulty()} {
				if cell := cells[2+i]; (cell == "yes" || cell == "mild") && !sp.allows(class) {
					t.Errorf("the manual says %q for %s in the space %s, which lacks that class", cell, class, sp.name)
				}
			}
		}
	}
	want := namesOf(allClasses)
	slices.Sort(listed)
	slices.Sort(want)
	if !slices.Equal(listed, want) {
		t.Errorf("the manual lists %q, and the classes are %q", listed, want)
	}
}
