package reportpage

import (
	"image"
	"math"
	"slices"
	"unicode/utf8"
)

// This file moves the labels of a finished plot, so that none covers another label, a mark or the numbers of an axis.

// These sizes are those of files/margins.html.
const (
	viewWidth  = 580
	markRadius = 6  // of a cell's point, and of a zero's mark
	nameIndent = 10 // from the end of a line to its name
)

// labelArea is the part of the view box that the axes leave free.
var labelArea = image.Rect(left-markRadius, top-lineHeight/2, viewWidth, bottom+lineHeight/2)

func (at position) box(halfWidth, halfHeight int) image.Rectangle {
	return image.Rect(at.X-halfWidth, at.Y-halfHeight, at.X+halfWidth, at.Y+halfHeight)
}

// centredBox returns what the number of a zero covers.
func (l label) centredBox() image.Rectangle {
	return l.box(letterWidth*utf8.RuneCountInString(l.Text)/2, lineHeight/2)
}

// nameBox returns what the name of a line covers, as far as that is inside the view box.
func (l label) nameBox() image.Rectangle {
	box := l.centredBox()
	box = box.Add(image.Pt(nameIndent+box.Dx()/2, 0))
	box.Max.X = min(box.Max.X, viewWidth)
	return box
}

// markBoxes returns what the points and the marks of the zeros cover.
func (p *plot) markBoxes() (boxes []image.Rectangle) {
	for _, point := range p.Points {
		boxes = append(boxes, point.box(markRadius, markRadius))
	}
	for _, zero := range p.Zeros {
		boxes = append(boxes, zero.box(1, markRadius))
	}
	return boxes
}

// placeLabels moves each label to the nearest free place. The names of the lines choose first.
func (p *plot) placeLabels() {
	taken, dots := p.markBoxes(), p.lineDots()
	place := func(l *label, box image.Rectangle) {
		move := bestMove(box, taken, dots)
		l.position = position{l.X + move.X, l.Y + move.Y}
		taken = append(taken, box.Add(move))
	}
	for i, name := range p.Labels {
		place(&p.Labels[i], name.nameBox())
	}
	for i, zero := range p.Zeros {
		place(&p.Zeros[i].Label, zero.Label.centredBox())
	}
}

// lineDots returns points along all lines, so close together that no label fits between two.
func (p *plot) lineDots() (dots []image.Point) {
	const spacing = 4
	for _, line := range p.Lines {
		for i, end := range line.Points[1:] {
			start := image.Point(line.Points[i])
			way := image.Point(end).Sub(start)
			steps := int(length(way))/spacing + 1
			for step := range steps {
				dots = append(dots, start.Add(way.Mul(step).Div(steps)))
			}
		}
	}
	return dots
}

// bestMove returns the shortest move after which a box is free. If the plot is full, the box stays where it is.
func bestMove(box image.Rectangle, taken []image.Rectangle, lineDots []image.Point) (best image.Point) {
	const (
		step   = lineHeight / 2
		reach  = 40 * step      // the height of the plot
		detour = 2 * lineHeight // a label goes this much further to avoid a line, over which its halo keeps it readable
	)
	leastCost := math.Inf(1)
	for y := -reach; y <= reach; y += step {
		for x := -reach; x <= reach; x += step {
			move := image.Pt(x, y)
			moved, cost := box.Add(move), length(move)
			if cost >= leastCost || !moved.In(labelArea) || slices.ContainsFunc(taken, moved.Overlaps) {
				continue
			}
			if slices.ContainsFunc(lineDots, func(dot image.Point) bool { return dot.In(moved) }) {
				cost += detour
			}
			if cost < leastCost {
				best, leastCost = move, cost
			}
		}
	}
	return best
}

func length(way image.Point) float64 { return math.Hypot(float64(way.X), float64(way.Y)) }
