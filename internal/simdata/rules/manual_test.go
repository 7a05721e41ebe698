package rules

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestManualHasTheTables holds docs/reference/rules.md against the tables, and prints the rows that it wants.
func TestManualHasTheTables(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	scopes := map[Scope]string{Service: "`Service`", Sweep: "sweeps", Service | Sweep: "both"}
	gates := map[Gate]string{NoGate: "no", FixedGate: "`all`, `1`", FullGate: "`all`"}
	var ruleRows, excuseRows, warningRows strings.Builder
	for _, r := range Table {
		fmt.Fprintf(&ruleRows, "| `%s` | %s | %s |\n", r.Name, scopes[r.Scope], r.Sentence)
	}
	for _, x := range Excuses {
		fmt.Fprintf(&excuseRows, "| `%s` | %s | %s |\n", x.Name, covered(x), x.Sentence)
	}
	for _, w := range Warnings {
		fmt.Fprintf(&warningRows, "| `%s` | %s | %s |\n", w.Name, gates[w.Gate], w.Sentence)
	}
	for _, rows := range []string{ruleRows.String(), excuseRows.String(), warningRows.String()} {
		if !strings.Contains(string(page), "---|\n"+rows+"\n") {
			t.Errorf("docs/reference/rules.md has no table with just these rows:\n%s", rows)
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
	return cmp.Or(strings.Join(names, ", "), "as it says")
}
