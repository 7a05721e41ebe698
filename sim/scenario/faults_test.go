package scenario

import (
	"driftlock/sim/internal/base/fault"
	"strings"
	"testing"
)

// Each kind of fault has a sentence of its own.
func TestWordsForFaults(t *testing.T) {
	t.Parallel()
	for _, kind := range fault.With(fault.OnClients | fault.OnServers) {
		f := Fault{Kind: kind, On: "A", At: 1e9, For: 1e9}
		if says := f.Says(&Scenario{}, []string{"A"}); strings.HasPrefix(says, kind+" of ") {
			t.Errorf("%s: %q", kind, says)
		}
	}
}
