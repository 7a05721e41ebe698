package bubble

import (
	"time"

	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/run/world"
)

// After the end of its context, a process waits for nothing. So code that tries again and again would never stop.

// maxLate is how often code may use the world after its context has ended, for example to release locks. While the
// run goes on, as in a shutdown, that counts for each instant.
const maxLate = 5000

// fewLate is how many such calls of a run are not counted, because telling goroutines apart takes a stack trace.
const fewLate = 2000

// lateCallTime is how long each counted call takes once the run is over. Otherwise time would stand still, and a service that
// drains under context.WithoutCancel would retry without ever reaching its timeout. The hour that follows a run has room
// for maxLate of them.
const lateCallTime = 500 * time.Millisecond

// A lateCaller has a count of its own, so that a library's leftover heartbeat does not use up that of a workload.
type lateCaller struct {
	p    *world.Process
	main bool // the goroutine of the process, and none that it has started
}

type lateCalls struct {
	n  int
	at int64
}

// asMain returns the code of a process, which first notes its goroutine.
func (d *core) asMain(p *world.Process, run func()) func() {
	return func() {
		id := callsite.Goroutine()
		d.mu.Lock()
		d.mains[p] = id
		d.mu.Unlock()
		run()
	}
}

// limitLateCalls slows the caller down if it keeps using the world, and at last suspends it for good. Run reports that.
func (d *core) limitLateCalls(p *world.Process) {
	if p.Context().Err() == nil || d.lateInAll.Add(1) <= fewLate {
		return
	}
	n, isMain := d.countLateCall(p)
	if n > maxLate {
		select {}
	}
	select {
	case <-d.ended:
		if isMain {
			d.slowedMains.Add(1)
			defer d.slowedMains.Add(-1)
		}
		time.Sleep(lateCallTime)
	default:
	}
}

func (d *core) countLateCall(p *world.Process) (n int, isMain bool) {
	id, now := callsite.Goroutine(), d.driver.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	caller := lateCaller{p, d.mains[p] == id}
	calls := d.late[caller]
	if calls.at < now && now < int64(d.w.Scenario.Until) {
		calls = lateCalls{at: now}
	}
	calls.n++
	d.late[caller] = calls
	return calls.n, caller.main
}
