package reportpage

import (
	"image"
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

func TestEachValueOfAnAxisHasATick(t *testing.T) {
	skews := []time.Duration{time.Millisecond, 10 * time.Millisecond, time.Minute}
	if ticks := marginPlots(marginGrid(skews...))[1].XTicks; len(ticks) != len(skews) {
		t.Errorf("the skews %v have the ticks %v", skews, ticks)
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
		if colour := strings.Fields(name.Class)[1]; !strings.Contains(page, "."+colour+" {") {
			t.Errorf("the style sheet lacks %s", colour)
		}
	}
}

func TestLabelsCoverNothing(t *testing.T) {
	// The zeros crowd at the lower edge, in the middle and at the upper edge. With the last skews, all curves end at the bottom.
	for _, first := range []time.Duration{990 * time.Millisecond, 2 * time.Second, 2950 * time.Millisecond, time.Minute} {
		var skews []time.Duration
		for n := range time.Duration(12) {
			skews = append(skews, first+n*10*time.Millisecond)
		}
		for _, p := range marginPlots(marginGrid(skews...)) {
			taken := p.markBoxes()
			check := func(text string, box image.Rectangle) {
				if !box.In(labelArea) || slices.ContainsFunc(taken, box.Overlaps) {
					t.Errorf("%s, with skews from %v: %q at %v covers an axis, a mark or a label", p.Title, first, text, box)
				}
				taken = append(taken, box)
			}
			for _, name := range p.Labels {
				check(name.Text, name.nameBox())
			}
			for _, zero := range p.Zeros {
				check(zero.Label.Text, zero.Label.centredBox())
			}
		}
	}
}
