package leaderelection

import (
	"cmp"
	"flag"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
)

var reportFolder = flag.String("report", "", "save the sweep in this folder")

// cluster has an API server that keeps its data.
var cluster = sim.Service().Nodes(0, 0).Durable().TTL(leaseDuration)

func TestSweep(t *testing.T) {
	renewDeadline := tune.Vary("RenewDeadline", 4*time.Second, 6*time.Second, 10*time.Second)
	result, err := tune.Experiment{
		Axes:     []tune.Dimension{renewDeadline, tune.Drifts(200*clock.PPM, 50_000*clock.PPM)},
		Workload: func(p *sim.Process, s tune.Setting) { candidate(renewDeadline.In(s))(p) },
		Options:  []sim.Option{simtest.InBubble(t), api},
	}.Margins(t.Context(), cluster)
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n", result)
	if err := tune.Save(cmp.Or(*reportFolder, t.TempDir()), result); err != nil {
		t.Fatal(err)
	}
}
