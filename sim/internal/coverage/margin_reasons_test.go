package coverage

import (
	"testing"

	"driftlock/sim/internal/coverage/searchplan"
)

func TestSuiteGetsNoAdviceOnItsWorkload(t *testing.T) {
	t.Parallel()
	const crash = "c1 panics: no lease. Try again"
	for text, want := range map[string]string{
		whyAndAdvice(searchplan.NotByClient): "only users do it, whose clocks are exact and who are never paused",
		whyAndAdvice(searchplan.NoTrace):     "once the holder is cut off, nothing shows when it stops",
		crash:                                crash,
	} {
		if got := WithoutAdvice(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
