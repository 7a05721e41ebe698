package reportpage

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/tune/grid"
)

// marginGrid has the allowances 1s and 3s. Each margin is the allowance less the skew.
func marginGrid(skews ...time.Duration) *grid.Grid {
	value := func(d time.Duration) grid.Value { return grid.Value{Text: d.String(), Number: d.Seconds()} }
	g := &grid.Grid{OfMargins: true, Complete: true}
	g.Axes = []grid.Axis{{Name: "allowance", Values: []grid.Value{value(time.Second), value(3 * time.Second)}}, {Name: "skew"}}
	for _, skew := range skews {
		g.Axes[1].Values = append(g.Axes[1].Values, value(skew))
		for _, allowance := range []time.Duration{time.Second, 3 * time.Second} {
			c := grid.Cell{Status: grid.Held, WorstMargin: new(clock.Duration(allowance - skew))}
			c.At = map[string]grid.Value{"allowance": value(allowance), "skew": value(skew)}
			if allowance < skew {
				c.Status = grid.Violated
			}
			g.Cells = append(g.Cells, c)
		}
	}
	return g
}

func TestMarginPageHasTheZerosAndNoPromise(t *testing.T) {
	text := render(t, marginGrid(0, 1500*time.Millisecond, 4*time.Second))
	for _, want := range []string{
		"With skew 0s, no overlap was found for allowance 1s or 3s.</p>",
		"With skew 1.5s, no overlap was found for allowance 3s. The margin crosses zero at about 1.5s (interpolated between 1s and 3s).",
		"With skew 4s, each margin that was measured is negative.</p>",
		">≈1.5s<", // the allowance for a skew of 1.5s
		">≈3s<",   // the skew for an allowance of 3s
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if promise := regexp.MustCompile(`.*\bsafe\b.*`).FindString(text); promise != "" {
		t.Errorf("a measurement is no proof, but the page says: %s", promise)
	}
}

func TestCurvesAndTheirZerosCanBeToldApart(t *testing.T) {
	var skews []time.Duration
	for n := range time.Duration(12) {
		skews = append(skews, 2*time.Second+n*10*time.Millisecond)
	}
	g := marginGrid(skews...)
	p, page := marginPlots(g)[0], render(t, g)
	if len(p.Labels) != len(skews) || len(p.Zeros) != len(skews) {
		t.Fatalf("%d curves have %d names and %d zeros", len(skews), len(p.Labels), len(p.Zeros))
	}
	for i, name := range p.Labels {
		number := p.Zeros[i].Label
		if slices.ContainsFunc(p.Labels[:i], func(l label) bool { return l.Class == name.Class }) || number.Class != name.Class {
			t.Errorf("%s has the style %q, which is not its own, or not that of its zero", name.Text, name.Class)
		}
		if slices.ContainsFunc(p.Zeros[:i], func(z zero) bool { return z.Label.overlaps(number) }) {
			t.Errorf("%s covers another number", number.Text)
		}
		if colour := strings.Fields(name.Class)[1]; !strings.Contains(page, "."+colour+" {") {
			t.Errorf("the style sheet lacks %s", colour)
		}
	}
}
