package driftfactor

import (
	"fmt"
	"sort"
	"strings"
	"time"

	"driftlock/sim/internal/base/arith"
)

// Assumed says which parts of a question are defaults, which the user did not give.
type Assumed struct {
	Error bool `json:"clock_error,omitzero"`
	TTL   bool `json:"ttl,omitzero"`
}

// unensuredBound returns the caveat about a daemon's threshold for steps.
func (q Question) unensuredBound() string {
	return "Nothing ensures even that bound. " + q.Caller.names().limitedChrony + " needs none."
}

// Assumptions returns a paragraph for each default on which the factor depends, with the factor without it.
func (q Question) Assumptions() (paragraphs []string) {
	factor := q.Factor()
	if q.Assumed.Error && q.dependsOnError() {
		paragraphs = append(paragraphs, fmt.Sprintf("A clock error of %v, since you gave no --clock-error. %s",
			short(q.Error), q.withoutBound()))
	}
	if q.Assumed.TTL && factor != 0 && !q.withTTL(shortestTTL).IsCoveredBy(factor) {
		paragraphs = append(paragraphs, fmt.Sprintf("A TTL of %v, since you gave no --ttl. %s", short(q.TTL), q.withoutTTL()))
	}
	return paragraphs
}

// dependsOnError reports whether the bound on the error decides the factor, or that there is none.
func (q Question) dependsOnError() bool {
	factor := q.Factor()
	return factor == 0 || q.unbounded().Factor() != factor
}

func (q Question) withTTL(ttl time.Duration) Question {
	q.TTL = ttl
	return q
}

// withoutBound says which factor the clocks need if nothing bounds their error.
func (q Question) withoutBound() string {
	lead := "If clocks can be further off, "
	if q.Drift > 0 { // in a sweep, that is the drift of one cell
		lead = fmt.Sprintf("If clocks can be further off, and drift by %v, ", Share(q.Drift))
	}
	q = q.unbounded()
	if factor := q.Factor(); factor != 0 {
		return lead + fmt.Sprintf("%s needs a factor of %v.", q.Clock.Name, factor)
	}
	if q.Clock.Jump > 0 {
		return lead + fmt.Sprintf("no factor is enough: %s steps a clock that is more than %v from its source. %s",
			q.Clock.Name, q.Clock.Jump, q.unensuredBound())
	}
	if q.Clock.Slew > 0 {
		return lead + "no factor is enough for " + q.Clock.Name + "."
	}
	var needs []string
	for _, q.Clock = range Clocks {
		if factor := q.unbounded().Factor(); factor != 0 {
			needs = append(needs, fmt.Sprintf("%v for %s", factor, q.Clock.Name))
		}
	}
	if needs == nil {
		return lead + "no factor is enough."
	}
	return lead + "the factor depends on --clock: " + strings.Join(needs, ", ") + ", with the settings that --list names. " +
		"None covers a clock that steps."
}

// withoutTTL says down to which TTL the factor holds, and which one holds for all.
func (q Question) withoutTTL() string {
	factor := q.Factor()
	milliseconds := sort.Search(int(q.TTL.Milliseconds()), func(n int) bool {
		return n > 0 && q.withTTL(time.Duration(n)*time.Millisecond).IsCoveredBy(factor)
	})
	least := min(q.TTL, time.Duration(arith.RoundUp(int64(milliseconds), 3))*time.Millisecond)
	text := fmt.Sprintf("A factor of %v covers a TTL of %v or more", factor, short(least))
	if always := q.withTTL(shortestTTL).Factor(); always != 0 {
		return fmt.Sprintf("%s, and %v covers any.", text, always)
	}
	return text + ", and none covers every TTL."
}
