package tune_test

import (
	"strings"
	"testing"

	"driftlock/sim"
	"driftlock/sim/tune"
)

// A line break would tear a row of the table apart. The workload still gets the value as it is.
func TestNameAndLabelsOfAnAxisStayText(t *testing.T) {
	const value = "\x1b[31ma\n::error::b"
	axis := tune.Vary("two\nlines", "plain", value)
	e := tune.Experiment{Runs: 1, Workload: func(p *sim.Process, s tune.Setting) {
		if axis.In(s) == value {
			p.Fatalf("wrong")
		}
	}}
	g := mustRun(t, e, axis)
	if g.Cell(1).Violations != 1 {
		t.Errorf("the workload did not get its value:\n%v", g)
	}
	table := g.String()
	for _, raw := range []string{"\x1b", "31ma\n", "two\n"} {
		if strings.Contains(table, raw) {
			t.Errorf("the table has %q:\n%s", raw, table)
		}
	}
	for _, escaped := range []string{`two\nlines`, `\x1b[31ma\n::error::b`} {
		if !strings.Contains(table, escaped) {
			t.Errorf("the table lacks %s:\n%s", escaped, table)
		}
	}
}
