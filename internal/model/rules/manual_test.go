package rules

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestManualHasTheTables holds docs/rules.md against the rules and the excuses. It prints the tables that it wants.
func TestManualHasTheTables(t *testing.T) {
	page, err := os.ReadFile("../../../docs/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	scopes := map[Scope]string{Service: "`Service`", Sweep: "sweeps", Service | Sweep: "both"}
	var ruleRows, excuseRows strings.Builder
	for _, r := range Table {
		fmt.Fprintf(&ruleRows, "| `%s` | %s | %s |\n", r.Name, scopes[r.Scope], r.Sentence)
	}
	for _, x := range Excuses {
		fmt.Fprintf(&excuseRows, "| `%s` | %s |\n", x.Name, x.Sentence)
	}
	for _, rows := range []string{ruleRows.String(), excuseRows.String()} {
		if !strings.Contains(string(page), "---|\n"+rows+"\n") {
			t.Errorf("docs/rules.md has no table with just these rows:\n%s", rows)
		}
	}
}
