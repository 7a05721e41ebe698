package findcause

import (
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/scenario"
)

func TestSlowCorrectionComesWithAFactorThatCoversIt(t *testing.T) {
	for factor, want := range map[string]string{"0.0005": "0.01", "0.003": "0.003", "0.02": "0.02"} {
		sc := scenario.Plain(1, 1)
		sc.Lock.TTL, sc.Lock.Factor = clock.Duration(10*time.Second), factor
		sc.Faults = []scenario.Fault{{Kind: "step", On: sc.Nodes[0].Name, By: clock.Duration(time.Second)}}
		c := slewChange(sc)
		got := c.make.on(sc).Lock.Factor
		if got != want || strings.Contains(c.text, "default drift factor") != (want != factor) {
			t.Errorf("with a factor of %s, %q runs with %s; want %s", factor, c.text, got, want)
		}
	}
}
