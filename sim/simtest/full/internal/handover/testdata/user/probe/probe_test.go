package probe

import (
	"os"
	"testing"

	"driftlock/internal/runtimehook"
	"driftlock/internal/textio/cmdline"
	"driftlock/sim/internal/goruntime/fullmode"
	_ "driftlock/sim/simtest/full"
	_ "driftlock/sim/user/early"
)

func TestProbe(t *testing.T) {
	t.Logf("machines=%v dependency=%s stamp=%s tag=%s", runtimehook.Enabled(), version(), stamp, tag)
	t.Log("Rerun:", cmdline.TestNamed(t.Name()).Command())
	t.Log(fullmode.Refusal)
	if _, err := os.Stat("probe/probe.go"); err != nil {
		t.Error("the test runs in another folder:", err)
	}
}
