package reportpage

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"driftlock/sim/tune/grid"
)

// A plot is a chart with two axes, in the units of the view box of files/margins.html.
type plot struct {
	Title          string
	X, Y           grid.Axis
	XTicks, YTicks []label
	Lines          []line
	Labels         []label // at the ends of lines
	Points         []point
	Zeros          []zero
}

// These are the edges of the area for the data.
const left, right, top, bottom = 70, 450, 30, 290

type position struct{ X, Y int }

type label struct {
	position
	Text  string
	Class string // of the line to which it belongs
}

// A zero marks where a margin is zero. Its label has the number.
type zero struct {
	position
	Label label
}

type line struct {
	Class  string
	Points []position
}

type point struct {
	position
	Status grid.Status
	Text   string
}

const lineHeight, letterWidth, tickWidth = 14, 8, 48

func newPlot(title string, x, y grid.Axis) plot {
	p := plot{Title: title, X: x, Y: y}
	for _, v := range x.Values {
		if at := p.at(v.Number, 0); len(p.XTicks) == 0 || at.X-p.XTicks[len(p.XTicks)-1].X >= tickWidth {
			p.XTicks = append(p.XTicks, label{position: at, Text: v.Text})
		}
	}
	for _, v := range y.Values {
		if at := p.at(0, v.Number); len(p.YTicks) == 0 || p.YTicks[len(p.YTicks)-1].Y-at.Y >= lineHeight {
			p.YTicks = append(p.YTicks, label{position: at, Text: v.Text})
		}
	}
	return p
}

func (p *plot) at(x, y float64) position {
	return position{scaled(x, p.X, left, right), scaled(y, p.Y, bottom, top)}
}

// scaled returns the place of a value on an axis. The values of the axis are evenly spaced, so that each has room for its
// tick, even in a list such as 10ms, 100ms and 1s. Between two of them, the scale is linear.
func scaled(value float64, axis grid.Axis, from, to float64) int {
	values := axis.Values
	if len(values) == 1 {
		return int(from)
	}
	i := 0
	for i+2 < len(values) && values[i+1].Number < value {
		i++
	}
	steps := float64(i) + (value-values[i].Number)/cmp.Or(values[i+1].Number-values[i].Number, 1)
	return int(math.Round(from + (to-from)*steps/float64(len(values)-1)))
}

func (p *plot) addCell(c grid.Cell, x, y float64) position {
	p.Points = append(p.Points, point{p.at(x, y), c.Status, cmp.Or(c.Reason, fmt.Sprint(c.Margins))})
	return p.at(x, y)
}

// addLine draws a line, with a text at its end. placeLabels may move the text.
func (p *plot) addLine(class, text string, points ...position) {
	if len(points) == 0 {
		return
	}
	p.Lines = append(p.Lines, line{class, points})
	at := points[len(points)-1]
	if strings.TrimSpace(text) != "" {
		p.Labels = append(p.Labels, label{at, text, class})
	}
}

// addZero puts a mark at a place, with a number that placeLabels moves beside it. A zero without a number gets no mark.
func (p *plot) addZero(class, number string, at position) position {
	if number != "" {
		p.Zeros = append(p.Zeros, zero{at, label{at, "≈" + number, class}})
	}
	return at
}
