// Package full turns on full simulation for the tests of a package. Import it in one test file:
//
//	import _ "driftlock/sim/simtest/full"
//
// In full simulation, unmodified code runs on the simulated machines: package time follows each machine's clocks,
// net.Dial reaches the simulated network, and the seed decides the order of goroutines and maps. To achieve that, the
// test binary rebuilds itself with a modified standard library, and runs the result. The first build takes minutes.
// Your Go installation is not changed, and outside a test binary the import does nothing. The command "go tool replay
// test" gives full simulation without the import.
//
// If the build cannot be repeated exactly, the simulated tests fail with the reason and a command that works, and the
// other tests run as usual. See docs/machines.md.
package full

import (
	"testing"

	"driftlock/internal/runtimehook"
	"driftlock/sim/internal/goruntime/fullmode"
	"driftlock/sim/simtest/full/internal/handover"
)

func init() {
	if testing.Testing() && !runtimehook.Enabled() {
		fullmode.Refusal = handover.Run()
	}
}
