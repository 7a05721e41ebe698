package grid

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"driftlock/clock"
	"driftlock/sim/scenario"
)

// This file has the result of a sweep that measures the drift margin in each cell.

// A Margin is the drift margin of a piece of work: the time from the last moment at which a holder works to the first at which
// a rival can. It is the least that was found, and no proof.
type Margin struct {
	Work   string          `json:"work"`             // the name of its p.Critical or p.Resource
	Is     *clock.Duration `json:"is"`               // nil if it was not measured
	AtMost bool            `json:"at_most,omitzero"` // a run has shown Is, but the measurement could not confirm that it is the least
	Why    string          `json:"why,omitzero"`     // Is is nil, or only an upper bound

	// Scenario replays the figure with the same workload. It is nil if Is is.
	Scenario *scenario.Scenario `json:"scenario,omitzero"`
}

// String returns the figure, or why there is none.
func (m Margin) String() string {
	if m.Is == nil {
		return fmt.Sprintf("%s: not measured: %s", m.Work, m.Why)
	}
	return m.Work + ": " + m.figure()
}

func (m Margin) figure() string {
	if m.AtMost {
		return "at most " + m.Is.String()
	}
	return m.Is.String()
}

func (c *Cell) isUpperBound() bool {
	return slices.ContainsFunc(c.Margins, func(m Margin) bool { return m.AtMost || m.Is == nil })
}

func (c *Cell) measuredMargin() string {
	if c.WorstMargin == nil {
		return "?"
	}
	return Margin{Is: c.WorstMargin, AtMost: c.isUpperBound()}.figure()
}

// marginTable is Table for a grid OfMargins.
func (g *Grid) marginTable() string {
	var b strings.Builder
	g.writeSettings(&b)
	if len(g.Axes) > 1 {
		g.writeMaps(&b, figure{title: "Drift margin", of: (*Cell).measuredMargin})
	} else {
		table := newTable(&b)
		for _, c := range g.cells() {
			fmt.Fprintf(table, "\n%s\tmargin %s\t", c.nameOn(g.Axes), c.measuredMargin())
		}
		fmt.Fprintln(table)
		table.Flush()
	}
	fmt.Fprintln(&b)
	g.writeFoot(&b)
	g.writeAnswer(&b)
	return b.String()
}

// nameOn returns the values that a cell has on some axes, as in "drift 1% and ttl 10s".
func (c *Cell) nameOn(axes []Axis) string {
	var values []string
	for _, axis := range axes {
		values = append(values, axis.Name+" "+c.At[axis.Name].Text)
	}
	return strings.Join(values, " and ")
}

// marginAnswer names the safe values of the first axis, for each combination of the others.
func (g *Grid) marginAnswer() (answer []Conclusion) {
	if len(g.Axes) == 0 {
		return []Conclusion{remark("The drift margin is %s.", g.Cells[0].measuredMargin())}
	}
	chosen := g.Axes[0]
	for row := range slices.Chunk(g.cells(), len(chosen.Values)) {
		var safe []string
		for _, c := range row.where(func(c *Cell) bool { return c.Status == Held }) {
			safe = append(safe, c.At[chosen.Name].Text)
		}
		text := fmt.Sprintf("%s %s is safe.", chosen.Name, strings.Join(safe, " or "))
		if safe == nil {
			text = fmt.Sprintf("no %s of this sweep is shown to be safe.", chosen.Name)
		}
		answer = append(answer, remark("With %s, %s", cmp.Or(row[0].nameOn(g.Axes[1:]), "these settings"), text))
	}
	if g.cells().any(func(c *Cell) bool { return c.Status == Held && c.isUpperBound() }) {
		answer = append(answer, remark(`A margin that is "at most" some time may be less, so leave room there.`))
	}
	return answer
}

// marginColumns follow the others in the CSV of a grid OfMargins.
var marginColumns = []string{"at_most", "margins"}

func (c *Cell) marginFields() []string {
	var each []string
	for _, m := range c.Margins {
		each = append(each, m.String())
	}
	return []string{strconv.FormatBool(c.WorstMargin != nil && c.isUpperBound()), strings.Join(each, "; ")}
}
