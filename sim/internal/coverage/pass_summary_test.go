package coverage

import (
	"strings"
	"testing"
)

func TestSummarySaysClockStep(t *testing.T) {
	t.Parallel()
	c := Coverage{Injected: map[string]int{"step": 3, "server-step": 1, "pause": 2}}
	const want = "on a holder: clock-step=3, pause=2, server-clock-step=1"
	if got := strings.Join(coveredRow(&c), "\n"); !strings.Contains(got, want) {
		t.Errorf("no %q in %q", want, got)
	}
}
