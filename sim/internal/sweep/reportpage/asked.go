package reportpage

// The figures that the user has asked for with --show. The page maps them in that order.

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/tune/grid"
)

const violations = "violations"

// mapsFor returns the names of the figures to map. The map of violations is always among them.
func mapsFor(show []string) (names []string) {
	for _, name := range append(slices.Clone(show), violations) {
		if name != "all" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// A mishap is a figure that counts something which should not happen.
type mishap struct {
	some, none string // begin the sentences about cells with and without it
	count      func(*grid.Cell) (n int, known bool)
}

var mishaps = map[string]mishap{
	"lost": {"Leases were lost", "No lease was lost", func(c *grid.Cell) (int, bool) {
		_, known := c.Measured()
		return c.LostLeases, known && c.Grants > 0
	}},
	"failed": {"Acquires failed", "No acquire failed", func(c *grid.Cell) (int, bool) {
		known, _ := c.Measured()
		return c.FailedAcquires, known && c.Runs > 0
	}},
}

// headlines returns a paragraph for each mishap among the figures: in how many cells it happened, and which values avoid it.
func headlines(g *grid.Grid, show []string) (paragraphs []string) {
	for _, name := range mapsFor(show) {
		if m, ok := mishaps[name]; ok {
			paragraphs = append(paragraphs, m.headline(g))
		}
	}
	return paragraphs
}

func (m mishap) headline(g *grid.Grid) string {
	var with, without int
	for i := range g.Cells {
		if n, known := m.count(&g.Cells[i]); n > 0 {
			with++
		} else if known {
			without++
		}
	}
	if with == 0 {
		return fmt.Sprintf("%s in the %d of %d cells that measured it.", m.none, without, len(g.Cells))
	}
	text := fmt.Sprintf("%s in %d of %d cells.", m.some, with, len(g.Cells))
	var avoiding []string
	for _, axis := range g.Axes {
		if values := m.avoidedBy(g, axis); values != nil {
			avoiding = append(avoiding, "with "+axis.Name+" "+strings.Join(values, " or "))
		}
	}
	if avoiding != nil {
		text += fmt.Sprintf(" %s %s.", m.none, strings.Join(avoiding, ", nor "))
	}
	return text
}

// avoidedBy returns the values of an axis with which every cell is known to be free of the mishap.
func (m mishap) avoidedBy(g *grid.Grid, axis grid.Axis) (values []string) {
	for _, v := range axis.Values {
		inDoubt := func(c grid.Cell) bool {
			n, known := m.count(&c)
			return c.At[axis.Name] == v && (n > 0 || !known)
		}
		if !slices.ContainsFunc(g.Cells, inDoubt) {
			values = append(values, v.Text)
		}
	}
	return values
}
