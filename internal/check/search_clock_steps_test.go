package check_test

import (
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
)

// The code times one of its waits on the wall clock, and only a step back during that wait gives a negative duration.
func TestStepBackDuringEachWait(t *testing.T) {
	onMachines(t)
	sleep := func(d time.Duration) sim.Workload { return func(*sim.Process) { time.Sleep(d) } }
	waits := []sim.Workload{
		sleep(time.Second),
		func(p *sim.Process) { simredis.Client(p, "A").Get(p.Context(), "k") },
		sleep(30 * time.Millisecond),
		sleep(20 * time.Millisecond),
		func(p *sim.Process) { simredis.Client(p, "A").Incr(p.Context(), "n") },
		sleep(time.Second),
	}
	for timed := range waits {
		s := newSearch(t, sim.Service(), func(p *sim.Process) {
			for i, wait := range waits {
				began := time.Now().UnixNano()
				wait(p)
				if i == timed && time.Now().UnixNano() < began {
					p.Fatalf("a negative duration")
				}
			}
		})
		runs := 0
		if o := s.Aim(func() bool { runs++; return runs < 100 }); o == nil || s.Coverage.Aimed > 25 {
			t.Errorf("wait %d: the failure is %v after %d runs", timed, o, s.Coverage.Aimed)
		}
	}
}
