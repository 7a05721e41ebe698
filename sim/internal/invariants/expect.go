package invariants

import (
	"driftlock/clock"
	"driftlock/sim/scenario"
	"fmt"
	"slices"
	"time"
)

// Mismatch returns how a verdict differs from what was expected. A nil Expect expects that
// all invariants hold.
func (v Verdict) Mismatch(e *scenario.Expect) (how []string) {
	if e == nil {
		e = &scenario.Expect{OK: true}
	}
	add := func(format string, a ...any) { how = append(how, fmt.Sprintf(format, a...)) }
	if !e.OK && v.OK() {
		add("expected to break, but it held")
	}
	violated := v.Broken()
	for _, i := range e.Breaks {
		if !slices.Contains(violated, i) {
			add("%v was expected and did not happen", i)
		}
	}
	for _, i := range violated {
		if !slices.Contains(e.Breaks, i) {
			add("%v happened and was not expected", i)
		}
	}
	compare := func(what, none string, want *clock.Duration, got time.Duration, ok bool) {
		switch {
		case want == nil:
		case !ok:
			add("a %s of %v was expected, but %s", what, *want, none)
		case got != time.Duration(*want):
			add("the %s should be %v and is %v", what, *want, clock.Duration(got))
		}
	}
	margin, ok := v.Margin()
	compare("margin", "no lease was granted", e.Margin, margin, ok)
	gap, ok := v.Gap()
	compare("gap", "no two leases overlap", e.Gap, gap, ok)
	return how
}
