package reportpage

import (
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/internal/report/web"
	"driftlock/sim/tune/grid"
)

// This file has the page of a sweep that measures drift margins. It needs no script.

var marginsLayout = sync.OnceValue(func() *web.Layout { return web.NewLayout(files, "margins.html", "sweep.css", "margins.css") })

type marginsBody struct {
	*grid.Grid
	Plots  []plot
	Unsafe []grid.Cell // those with a command that replays their negative margin
}

func marginsHTML(w io.Writer, g *grid.Grid) error {
	unsafe := slices.DeleteFunc(slices.Clone(g.Cells), func(c grid.Cell) bool { return c.Violation == nil })
	page := web.Page[marginsBody, struct{}]{Title: "Sweep of the drift margin", Body: marginsBody{g, marginPlots(g), unsafe}}
	return page.Write(w, marginsLayout())
}

// marginPlots returns two plots over the first two axes, for each combination of the others.
func marginPlots(g *grid.Grid) (plots []plot) {
	if len(g.Axes) == 0 {
		return nil
	}
	first, second := g.Axes[0], grid.Axis{Values: []grid.Value{{}}}
	if len(g.Axes) > 1 {
		second = g.Axes[1]
	}
	for panel := range slices.Chunk(g.Cells, len(first.Values)*len(second.Values)) {
		others := ""
		for _, axis := range g.Axes[min(2, len(g.Axes)):] {
			others += ", " + axis.Name + " " + panel[0].At[axis.Name].Text
		}
		rows := slices.Collect(slices.Chunk(panel, len(first.Values)))
		plots = append(plots, curves("Drift margin: as plotted or less"+others, first, second, rows))
		if second.Name != "" {
			plots = append(plots, boundary("Where the margin is zero"+others, first, second, rows))
		}
	}
	return plots
}

func seconds(c grid.Cell) float64 { return time.Duration(*c.WorstMargin).Seconds() }

func hasNoMargin(c grid.Cell) bool { return c.WorstMargin == nil }

// curves plots the margin over one axis, with a line for each value of the other.
func curves(title string, x, by grid.Axis, rows [][]grid.Cell) plot {
	margins := []float64{0}
	for _, c := range slices.DeleteFunc(slices.Concat(rows...), hasNoMargin) {
		margins = append(margins, seconds(c))
	}
	p := newPlot(title, x, grid.Axis{Name: "margin", Values: timeTicks(slices.Min(margins), slices.Max(margins))})
	p.addLine("boundary", "", p.at(x.Values[0].Number, 0), p.at(x.Values[len(x.Values)-1].Number, 0))
	for i, row := range rows {
		var line []position
		for _, c := range slices.DeleteFunc(slices.Clone(row), hasNoMargin) {
			line = append(line, p.addCell(c, c.At[x.Name].Number, seconds(c)))
		}
		p.addLine(curveClass(i), by.Name+" "+by.Values[i].Text, line...)
		for _, zero := range zeros(row, x.Name) {
			p.addZero(curveClass(i), zero.Text, p.at(zero.Number, 0))
		}
	}
	p.placeLabels()
	return p
}

// curveClass gives a curve one of the colours and dashes of files/margins.css. The first thirty curves all differ.
func curveClass(n int) string {
	const colours, dashes = 6, 5
	return fmt.Sprintf("curve colour%d dash%d", n%colours, n%dashes)
}

// boundary plots the cells over both axes, with the line on which the margin is zero.
func boundary(title string, y, x grid.Axis, rows [][]grid.Cell) plot {
	p := newPlot(title, x, y)
	var line []position
	for i, row := range rows {
		for _, c := range row {
			p.addCell(c, x.Values[i].Number, c.At[y.Name].Number)
		}
		for _, zero := range zeros(row, y.Name) {
			line = append(line, p.addZero("", zero.Text, p.at(x.Values[i].Number, zero.Number)))
		}
	}
	for n, value := range y.Values { // the line may leave the plot between two values of x
		var column []grid.Cell
		for _, row := range rows {
			column = append(column, row[n])
		}
		for _, zero := range zeros(column, x.Name) {
			line = append(line, p.addZero("", zero.Text, p.at(zero.Number, value.Number)))
		}
	}
	slices.SortStableFunc(line, func(a, b position) int { return a.X - b.X })
	p.addLine("boundary", "margin 0", line...)
	p.placeLabels()
	return p
}

// zeros returns the values of an axis at which the margin changes its sign.
func zeros(cells []grid.Cell, axis string) []driftfactor.Zero {
	var samples []driftfactor.Sample
	for _, c := range cells {
		samples = append(samples, driftfactor.Sample{Text: c.At[axis].Text, Number: c.At[axis].Number, Margin: c.WorstMargin})
	}
	return driftfactor.Zeros(samples)
}

// timeTicks returns a few round times that include two, which are in seconds.
func timeTicks(low, high float64) (ticks []grid.Value) {
	const most = 6
	step := time.Millisecond
	for n := 0; (high-low)/step.Seconds() > most; n++ {
		step = step * []time.Duration{4, 5, 4}[n%3] / 2 // 1, 2, 5, 10 and so on
	}
	for n := math.Floor(low / step.Seconds()); n <= math.Floor(high/step.Seconds())+1; n++ {
		tick := time.Duration(n) * step
		ticks = append(ticks, grid.Value{Text: tick.String(), Number: tick.Seconds()})
	}
	return ticks
}
