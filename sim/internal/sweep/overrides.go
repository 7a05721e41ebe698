package sweep

// A cell's settings are only what p.Lock() starts with. The workload may pass options or ask for another TTL, and
// Experiment.Edit may change the scenario. Take a sweep of the factors 0.01 and 0.05 whose workload calls
//
//	p.Lock(redlock.WithClockDriftFactor(0.01))
//
// Both cells run with 0.01, so a violation in the second cell says nothing about 0.05. This file collects the settings
// that the leases really had, and makes the grid show those:
//
//	With:   factor 0.01; drift 1%; ttl 10s; ...
//	...
//	The workload or Edit has overridden the axis factor: the lock ran with 0.01.

import (
	"fmt"
	"slices"
	"time"

	"driftlock/sim/tune/grid"
)

// overridable lists the parameters that the user's code can override.
var overridable = []string{Factor, Buffer, TTL, Timeout}

// A span is the least and the most that a parameter was.
type span struct{ least, most int64 }

// spans has the span of some parameters, by their names.
type spans map[string]span

// note widens the span of a parameter so that it includes a value.
func (s spans) note(name string, value int64) {
	old, isKnown := s[name]
	if !isKnown {
		old = span{value, value}
	}
	s[name] = span{min(old.least, value), max(old.most, value)}
}

// add includes the settings of other runs.
func (s *spans) add(other spans) {
	for name, values := range other {
		if *s == nil {
			*s = spans{}
		}
		s.note(name, values.least)
		s.note(name, values.most)
	}
}

// text writes the span of a parameter, as in "0.03" or "1s to 10s".
func (s spans) text(name string) string {
	text := Text(name, s[name].least)
	if s[name].least != s[name].most {
		text += " to " + Text(name, s[name].most)
	}
	return text
}

// overrides reports whether the lock had another value of a parameter than its cell.
func (s spans) overrides(cell Setting, name string) bool {
	value := cell[name]
	if name == TTL { // Redis gets whole milliseconds
		value = int64(time.Duration(value).Truncate(time.Millisecond))
	}
	values, isKnown := s[name]
	return isKnown && values != span{value, value}
}

// least returns the smallest value that the lock had of a parameter. For the factor and the buffer, that decides safety.
func (s spans) least(cell Setting, name string) int64 {
	if s.overrides(cell, name) {
		return s[name].least
	}
	return cell[name]
}

// overrides has the parameters that differed from the plan in some cell of a sweep, each with its span in all cells.
type overrides struct{ spans }

// findOverrides compares the settings that ran with those of the plan.
func findOverrides(plan Plan, result *Result) overrides {
	found, ran := overrides{spans{}}, result.sum().ran
	for i, tally := range result.Cells {
		for _, name := range overridable {
			if tally.ran.overrides(plan.Setting(i), name) {
				found.spans[name] = ran[name]
			}
		}
	}
	return found
}

func (o overrides) has(name string) bool {
	_, ok := o.spans[name]
	return ok
}

// varies reports whether a parameter was overridden with more than one value.
func (o overrides) varies(name string) bool { return o.spans[name].least != o.spans[name].most }

// apply replaces the plan's settings in a grid with those that ran.
//
// The answer and the plots know a setting by its name. So an overridden axis gets another name, and so does a setting
// that had several values: "factors 0.01 to 0.05" is no factor that an answer could recommend.
func (o overrides) apply(g *grid.Grid, plan Plan) {
	for _, name := range overridable {
		if !o.has(name) {
			continue
		}
		ran := grid.Fixed{Name: name, Text: o.text(name)}
		if o.varies(name) {
			ran.Name += "s"
		}
		if i := slices.IndexFunc(g.Fixed, func(f grid.Fixed) bool { return f.Name == name }); i >= 0 {
			g.Fixed[i] = ran
		} else {
			g.Fixed = append(g.Fixed, ran)
			renameAxis(g, name, name+" (overridden)")
		}
		if plan.Axis(name).Values != nil {
			const format = "The workload or Edit has overridden the axis %s: the lock ran with %s."
			g.Caveats = append(g.Caveats, fmt.Sprintf(format, name, ran.Text))
		}
	}
}

func renameAxis(g *grid.Grid, from, to string) {
	for i := range g.Axes {
		if g.Axes[i].Name == from {
			g.Axes[i].Name = to
		}
	}
	for _, cell := range g.Cells {
		cell.At[to] = cell.At[from]
		delete(cell.At, from)
	}
}
