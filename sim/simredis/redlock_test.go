package simredis_test

import (
	"bytes"
	"log"
	"testing"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// TestSimulatedLockWarnsOfNoOptions: the lock logs a warning only once in a process, so it would make the first run
// differ from the others. The test is not parallel, because the default logger writes to that of package log.
func TestSimulatedLockWarnsOfNoOptions(t *testing.T) {
	var written bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&written)
	_, err := sim.Run(scenario.Plain(1, 1), simtest.InBubble(t), sim.Do(func(p *sim.Process) {
		single := redlock.NewLock(simredis.Client(p, "A"), redlock.WithFencing())
		for _, option := range []redlock.Option{nil, redlock.WithClock(p.Clock())} {
			if err := redlock.NewDistributedLock([]*redlock.Lock{single}, option).Err(); err != nil {
				t.Error(err)
			}
		}
	}))
	if err != nil || written.Len() > 0 {
		t.Errorf("the log has %q; the run's error: %v", written.String(), err)
	}
}
