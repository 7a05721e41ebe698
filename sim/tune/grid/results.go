package grid

// What an answer says about the results of the settings that a sweep varies: lost leases, failed acquires and the workload's counts.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/internal/base/prose"
)

// choices has the words for the axes whose value the user chooses. The user's own axes are choices too.
var choices = map[string]string{
	ttlAxis:    "a TTL of %s",
	bufferAxis: "a drift buffer of %s",
	"timeout":  "a node timeout of %s",
	"nodes":    "%s servers",
}

// conditions has the words for the axes that describe the environment. A larger value is always harsher.
var conditions = map[string]string{
	driftAxis:    "a drift of up to %s",
	stepAxis:     "clock steps of up to %s",
	blackoutAxis: "blackouts of up to %s",
	pauseAxis:    "pauses of up to %s",
	"delay":      "a latency of up to %s",
	"loss":       "a message loss of up to %s",
	"down":       "up to %s of the servers down",
	"clients":    "up to %s clients",
}

// A mishap is a figure that should be 0.
type mishap struct {
	some, none string // begin the sentences about cells with and without it

	// rate returns the share of the leases or acquires that had it, and whether the cell has measured that.
	rate func(*Cell) (share float64, isKnown bool)
}

var (
	lostLeases     = mishap{"Leases were lost", "No lease was lost", (*Cell).lostShare}
	failedAcquires = mishap{"Acquires failed", "No acquire failed", (*Cell).failedShare}
	violatedRuns   = mishap{"Runs had violations", "No run had a violation", (*Cell).violatedShare}
)

func (c *Cell) violatedShare() (_ float64, isKnown bool) {
	return float64(c.Violations) / float64(max(c.Runs, 1)), c.held()
}

func (c *Cell) lostShare() (_ float64, isKnown bool) {
	_, isKnown = c.Measured()
	return float64(c.LostLeases) / float64(max(c.Grants, 1)), isKnown && c.Grants > 0
}

func (c *Cell) failedShare() (_ float64, isKnown bool) {
	isKnown, _ = c.Measured()
	return float64(c.FailedAcquires) / float64(max(c.FailedAcquires+c.Grants, 1)), isKnown
}

func (m mishap) happenedIn(c *Cell) bool {
	share, _ := m.rate(c)
	return share > 0
}

// isMeasuredIn reports whether a cell is a candidate whose runs were complete enough to have had the mishap.
func (m mishap) isMeasuredIn(c *Cell) bool {
	_, isKnown := m.rate(c)
	return isKnown && c.isCandidate() && (c.Status == Held || c.FarFromDeadline)
}

// isCandidate reports whether the answer may name a cell for its results: neither a run nor the formula has found it unsafe.
func (c *Cell) isCandidate() bool { return c.Runs > 0 && !c.violated() && !c.isRuledOut() }

// withResults adds the paragraphs about the results to those about safety. They come first if safety leaves
// the user nothing to decide.
func (g *Grid) withResults(safety []Conclusion) []Conclusion {
	factor := g.factorForResults(safety)
	some := g.cells().withFactor(factor)
	if settings := g.settingsWithoutViolations(); settings != "" {
		safety = slices.Insert(safety, 0, Conclusion{Text: settings})
	}
	results := g.results(some)
	if results == nil {
		return safety
	}
	hasUnsafe := some.any((*Cell).violated) || some.any((*Cell).isRuledOut)
	variesFactor := g.values(factorAxis) != nil
	for i := range results {
		results[i].Text += prose.If(variesFactor, " These results are for a drift factor of "+factor.Text+".")
	}
	leftOut := "the unsafe cells"
	if g.LacksClocks {
		leftOut = "the cells that fail with the assumed clocks"
	}
	results[len(results)-1].Text += prose.If(hasUnsafe, " The results leave out "+leftOut+".")
	if hasUnsafe || variesFactor && !g.AddedFactor {
		return append(safety, results...)
	}
	return append(results, safety...)
}

// settingsWithoutViolations returns a sentence if a fixed factor covers the clocks of a violated cell. The other settings then
// decide about safety.
func (g *Grid) settingsWithoutViolations() string {
	hasOtherCause := func(c *Cell) bool { return c.violated() && c.Formula != nil && c.Formula.covers() }
	if g.values(factorAxis) != nil || !g.cells().any(hasOtherCause) {
		return ""
	}
	return g.settingsWithout(violatedRuns, g.cells())
}

// factorForResults returns the last factor that some paragraphs advise, which has the widest scope, or else the largest.
func (g *Grid) factorForResults(safety []Conclusion) Value {
	factors := g.factors()
	for _, conclusion := range slices.Backward(safety) {
		if i := slices.IndexFunc(factors, func(v Value) bool { return v.Text == conclusion.Factor }); i >= 0 {
			return factors[i]
		}
	}
	return factors[len(factors)-1]
}

// results has a paragraph for each figure that tells some cells apart, and then for those that don't.
// The cells are all those with one factor.
func (g *Grid) results(some cells) []Conclusion {
	candidates := some.where((*Cell).isCandidate)
	if len(some) < 2 || len(candidates) == 0 {
		return nil
	}
	var telling, others []Conclusion
	for _, m := range []mishap{lostLeases, failedAcquires} {
		if candidates.any(m.happenedIn) {
			telling = append(telling, Conclusion{Text: g.aboutMishap(m, some)})
		}
	}
	if telling == nil && g.asksAboutResults() {
		if settings := g.settingsWithout(lostLeases, some); settings != "" {
			others = append(others, Conclusion{Text: settings})
		}
	}
	for _, name := range g.CountNames() {
		if text, differs := g.aboutCount(name, candidates); differs {
			telling = append(telling, Conclusion{Text: text})
		} else if text != "" {
			others = append(others, Conclusion{Text: text})
		}
	}
	return append(telling, others...)
}

// asksAboutResults reports whether the grid varies more than the clocks and the lock's allowance for them.
func (g *Grid) asksAboutResults() bool {
	aboutSafety := []string{factorAxis, bufferAxis, driftAxis, stepAxis, blackoutAxis}
	return slices.ContainsFunc(g.Axes, func(a Axis) bool { return !slices.Contains(aboutSafety, a.Name) })
}

// aboutMishap says which settings avoid a mishap that has happened, or else where it was rarest.
func (g *Grid) aboutMishap(m mishap, some cells) string {
	candidates := some.where((*Cell).isCandidate)
	text := fmt.Sprintf("%s in %d of %d cells", m.some, len(candidates.where(m.happenedIn)), len(candidates))
	if settings := g.settingsWithout(m, some); settings != "" {
		return settings + " " + text + "."
	}
	measured := some.where(m.isMeasuredIn)
	if len(measured) < 2 {
		return text + "."
	}
	rarest := slices.MinFunc(measured, func(a, b *Cell) int {
		shareOfA, _ := m.rate(a)
		shareOfB, _ := m.rate(b)
		return cmp.Compare(shareOfA, shareOfB)
	})
	share, _ := m.rate(rarest)
	return fmt.Sprintf("%s, least often with %s (%s).", text, rarest.nameOn(g.axesBesidesFactor()), percent(share))
}

func (g *Grid) axesBesidesFactor() []Axis {
	return slices.DeleteFunc(slices.Clone(g.Axes), func(a Axis) bool { return a.Name == factorAxis })
}

// settingsWithout returns a sentence with the choices that avoid a mishap, each with the harshest conditions up to which
// it does. It returns "" if no choice avoids the mishap under the mildest conditions.
func (g *Grid) settingsWithout(m mishap, some cells) string {
	const mostClauses = 6
	free := some.where(func(c *Cell) bool { return m.isMeasuredIn(c) && !m.happenedIn(c) })
	clauses := g.describeLimits(g.limits(free))
	if clauses == nil {
		return ""
	}
	text := m.none + strings.Join(clauses[:min(len(clauses), mostClauses)], ", or") + "."
	if len(clauses) > mostClauses {
		text += " The table has more such settings."
	}
	return text
}

// limits returns those of some cells for which all cells with the same choices and milder conditions are among them too.
// It leaves out a cell if that is also true of a harsher one, so each stands for a whole block of the grid.
func (g *Grid) limits(some cells) (limits cells) {
	isAmong := make(map[*Cell]bool)
	for _, c := range some {
		isAmong[c] = true
	}
	endsBlock, isInside := make([]bool, len(g.Cells)), make([]bool, len(g.Cells))
	for i := range g.Cells {
		milder := g.nextMilder(i)
		hasGap := slices.ContainsFunc(milder, func(j int) bool { return !endsBlock[j] })
		if hasGap || !isAmong[&g.Cells[i]] {
			continue
		}
		endsBlock[i] = true
		for _, j := range milder {
			isInside[j] = true
		}
	}
	for i := range g.Cells {
		if endsBlock[i] && !isInside[i] {
			limits = append(limits, &g.Cells[i])
		}
	}
	return limits
}

// nextMilder returns the indices of the cells that differ from cell i only by the next smaller value of one condition.
func (g *Grid) nextMilder(i int) (indices []int) {
	stride := 1
	for _, axis := range g.Axes {
		if conditions[axis.Name] != "" && i/stride%len(axis.Values) > 0 {
			indices = append(indices, i-stride)
		}
		stride *= len(axis.Values)
	}
	return indices
}

// describeLimits returns clauses such as " with a TTL of 5s or 8s at pauses of up to 2s". Cells share a clause if they
// differ only in the first choice.
func (g *Grid) describeLimits(limits cells) (clauses []string) {
	axes, first := g.axesBesidesFactor(), ""
	if i := slices.IndexFunc(axes, func(a Axis) bool { return conditions[a.Name] == "" }); i >= 0 {
		first = axes[i].Name
		axes = slices.Delete(axes, i, i+1)
	}
	var ends []string
	valuesOfFirst := make(map[string][]string) // by the end of the clause
	for _, c := range limits {
		end := c.describeOn(axes)
		if valuesOfFirst[end] == nil {
			ends = append(ends, end)
		}
		valuesOfFirst[end] = append(valuesOfFirst[end], c.At[first].Text)
	}
	if first == "" {
		return ends
	}
	for i, end := range ends {
		values := anyOf(valuesOfFirst[end])
		if i == 0 || first != ttlAxis { // later TTLs are clear without their noun
			values = describeChoice(first, values)
		}
		clauses = append(clauses, " with "+values+end)
	}
	return clauses
}

// describeOn returns the end of a clause, such as " and 3 servers at pauses of up to 2s".
func (c *Cell) describeOn(axes []Axis) (text string) {
	var limits []string
	for _, axis := range axes {
		switch value, format := c.At[axis.Name], conditions[axis.Name]; {
		case format == "":
			text += " and " + describeChoice(axis.Name, value.Text)
		case value.Number == 0:
			limits = append(limits, fmt.Sprintf(strings.Replace(format, "up to ", "", 1), value.Text))
		default:
			limits = append(limits, fmt.Sprintf(format, value.Text))
		}
	}
	if limits == nil {
		return text
	}
	return text + " at " + strings.Join(limits, " and ")
}

func describeChoice(axis, values string) string {
	if format := choices[axis]; format != "" {
		return fmt.Sprintf(format, values)
	}
	return axis + " " + values
}

// anyOf lists alternatives, as in "1s, 2s or 5s".
func anyOf(texts []string) string {
	last := len(texts) - 1
	if last == 0 {
		return texts[0]
	}
	return strings.Join(texts[:last], ", ") + " or " + texts[last]
}

// aboutCount says where one of the workload's counts is highest and lowest, since only the user knows which is better.
// It also reports whether the runs tell those two cells apart. The text is "" if there are no intervals to compare.
func (g *Grid) aboutCount(name string, some cells) (text string, differs bool) {
	some = some.where(func(c *Cell) bool {
		_, ok := c.Intervals[name]
		return ok
	})
	if len(some) < 2 {
		return "", false
	}
	byMean := func(a, b *Cell) int { return cmp.Compare(a.PerRun(name), b.PerRun(name)) }
	highest, lowest := slices.MaxFunc(some, byMean), slices.MinFunc(some, byMean)
	alike := func(c *Cell) int {
		return len(some.where(func(other *Cell) bool { return other != c && other.Intervals[name].overlaps(c.Intervals[name]) }))
	}
	if highest.Intervals[name].overlaps(lowest.Intervals[name]) {
		const format = "%q is from %s to %s per run, and the runs can't tell those apart."
		return fmt.Sprintf(format, name, lowest.FormatCount(name), highest.FormatCount(name)), false
	}
	if some.any(func(c *Cell) bool { return highest.leadsOnlyByLength(c, name) || c.leadsOnlyByLength(lowest, name) }) {
		byLength := func(a, b *Cell) int { return cmp.Compare(a.RunLength, b.RunLength) }
		const format = "To compare %q per run, set Scenario.Until in Experiment.Edit. The cells' runs last from %v to %v, " +
			"which may be why that count differs."
		return fmt.Sprintf(format, name, slices.MinFunc(some, byLength).RunLength, slices.MaxFunc(some, byLength).RunLength), false
	}
	describe := func(c *Cell) string {
		text := fmt.Sprintf("%s, at %s", c.nameOn(g.axesBesidesFactor()), c.FormatCount(name))
		if n := alike(c); n > 0 {
			text += fmt.Sprintf(", though the runs can't tell that from %d of the other cells", n)
		}
		return text
	}
	return fmt.Sprintf("%q per run is highest with %s. It is lowest with %s.", name, describe(highest), describe(lowest)), true
}

// leadsOnlyByLength reports whether a count is clearly higher than that of another cell per run, but not per second.
// A workload that loops makes twice the calls in a run that is twice as long.
func (c *Cell) leadsOnlyByLength(other *Cell, name string) bool {
	least, most := c.Intervals[name].Low, other.Intervals[name].High
	return c.RunLength > other.RunLength && least > most && least*float64(other.RunLength) <= most*float64(c.RunLength)
}
