package grid

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/scenario"
)

// This file has the result of a sweep that measures the drift margin in each cell.

// A Margin is the drift margin of a piece of work: the time from the last moment at which a holder works to the first at which
// a rival can. Its value is the smallest gap found, so the true margin is at most that.
type Margin struct {
	Work   string          `json:"work"`             // the name of its p.Critical or p.Resource
	Value  *clock.Duration `json:"value"`            // nil if it was not measured
	AtMost bool            `json:"at_most,omitzero"` // the measurement is incomplete, so a smaller gap is more likely
	Reason string          `json:"reason,omitzero"`  // why Value is nil, or the measurement incomplete

	// Scenario replays the figure with the same workload, or else the failure that Reason names. It may be nil.
	Scenario *scenario.Scenario `json:"scenario,omitzero"`
}

// AtLeast reports whether the measurement is complete, and has found no gap below d.
func (m Margin) AtLeast(d time.Duration) bool {
	return m.Value != nil && !m.AtMost && time.Duration(*m.Value) >= d
}

// String returns the figure, or why there is none.
func (m Margin) String() string {
	if m.Value == nil {
		return fmt.Sprintf("%s: not measured: %s", m.Work, m.Reason)
	}
	return m.Work + ": " + orLess(m.Value)
}

func orLess(gap *clock.Duration) string { return gap.String() + " or less" }

func (c *Cell) isIncomplete() bool {
	return slices.ContainsFunc(c.Margins, func(m Margin) bool { return m.AtMost || m.Value == nil })
}

func (c *Cell) measuredMargin() string {
	if c.WorstMargin == nil {
		return "?"
	}
	return orLess(c.WorstMargin)
}

// writeMargins writes the cells of a grid OfMargins.
func (g *Grid) writeMargins(w io.Writer) {
	g.writeSettings(w)
	if len(g.Axes) > 1 {
		g.writeMaps(w, figure{title: "Drift margin", of: (*Cell).measuredMargin})
	} else {
		table := newTable(w)
		for _, c := range g.cells() {
			fmt.Fprintf(table, "\n%s\tmargin %s\t", c.nameOn(g.Axes), c.measuredMargin())
		}
		fmt.Fprintln(table)
		table.Flush()
	}
	fmt.Fprintln(w)
}

// nameOn returns the values that a cell has on some axes, as in "drift 1% and ttl 10s".
func (c *Cell) nameOn(axes []Axis) string {
	var values []string
	for _, axis := range axes {
		values = append(values, axis.Name+" "+c.At[axis.Name].Text)
	}
	return strings.Join(values, " and ")
}

// marginAnswer says what the first axis does to the margin, for each combination of the others.
func (g *Grid) marginAnswer() (answer []Conclusion) {
	if len(g.Axes) == 0 {
		return []Conclusion{remark("The drift margin is %s.", g.Cells[0].measuredMargin())}
	}
	chosen := g.Axes[0].Name
	for row := range slices.Chunk(g.cells(), len(g.Axes[0].Values)) {
		others := cmp.Or(row[0].nameOn(g.Axes[1:]), "these settings")
		answer = append(answer, remark("With %s, %s.%s", others, row.withoutOverlap(chosen), row.zeros(chosen)))
	}
	return append(answer, remark("Each figure is the smallest gap found. The true margin may be smaller, so keep a reserve."))
}

// withoutOverlap names the values of an axis whose margin is zero or more.
func (cs cells) withoutOverlap(axis string) string {
	values := func(isIncomplete bool) string {
		var texts []string
		for _, c := range cs.where(func(c *Cell) bool { return c.Status == Held && c.isIncomplete() == isIncomplete }) {
			texts = append(texts, c.At[axis].Text)
		}
		return strings.Join(texts, " or ")
	}
	var clauses []string
	if complete := values(false); complete != "" {
		clauses = append(clauses, "no overlap was found for "+axis+" "+complete)
	}
	if incomplete := values(true); incomplete != "" {
		clauses = append(clauses, "no overlap was found for "+axis+" "+incomplete+", but that measurement is incomplete")
	}
	switch {
	case clauses != nil:
		return strings.Join(clauses, "; ")
	case cs.any((*Cell).violated):
		return "each margin that was measured is negative"
	}
	return "no margin was measured"
}

// zeros has a sentence, after a space, for each place on an axis at which the margin changes its sign.
func (cs cells) zeros(axis string) (sentences string) {
	var samples []driftfactor.Sample
	for _, c := range cs {
		samples = append(samples, driftfactor.Sample{Text: c.At[axis].Text, Number: c.At[axis].Number, Margin: c.WorstMargin})
	}
	for _, zero := range driftfactor.Zeros(samples) {
		if zero.Text != "" {
			const format = " The margin crosses zero at about %s (interpolated between %s and %s)."
			sentences += fmt.Sprintf(format, zero.Text, zero.From.Text, zero.To.Text)
		}
	}
	return sentences
}

// marginColumns follow the others in the CSV of a grid OfMargins.
var marginColumns = []string{"at_most", "margins"}

func (c *Cell) marginFields() []string {
	var each []string
	for _, m := range c.Margins {
		each = append(each, m.String())
	}
	return []string{strconv.FormatBool(c.WorstMargin != nil && c.isIncomplete()), strings.Join(each, "; ")}
}
