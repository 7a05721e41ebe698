package story

import (
	"os"
	"strings"
	"testing"

	"driftlock/sim/explain"
)

func TestManualHasTheRealReport(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../docs/failures-and-ci.md")
	if err != nil {
		t.Fatal(err)
	}
	h, v := run(t, "../../internal/catalog/chrony-slew.json", nil)
	var report strings.Builder
	Summary(&report, h.Scenario, v, nil)
	Explanation(&report, explain.Why(h.Scenario, v))
	if !strings.Contains(string(manual), report.String()+"```") {
		t.Errorf("docs/failures-and-ci.md lacks this report:\n%s", &report)
	}
}
