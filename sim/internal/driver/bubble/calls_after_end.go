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

// lateSleep is the longest that a sleep takes which begins after the run, with a context that has not ended. If it took no time,
// code that retries until a timeout of its own would never reach that. MaxLate of them fit into the hour that follows a run.
const lateSleep = 500 * time.Millisecond

// fewLate is how many such calls of a run are not counted, because telling goroutines apart takes a stack trace.
const fewLate = 2000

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

// limitLateCalls suspends the caller for good if it has used the world too often. Run reports it.
func (d *core) limitLateCalls(p *world.Process) {
	if p.Context().Err() != nil && d.lateInAll.Add(1) > fewLate && d.countLateCall(p) > maxLate {
		select {}
	}
}

func (d *core) countLateCall(p *world.Process) int {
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
	return calls.n
}
