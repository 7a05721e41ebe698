package bubble

import (
	"slices"
	"time"

	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/queue"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/usercode/scheduler"
	"driftlock/sim/scenario"
)

// When the simulated time of a run is over, its goroutines still exist. One of a crashed machine may hold a global mutex,
// which the next run needs. But if it ran on at once, the functions given to Cleanup would see work that the crash has
// prevented. So in full simulation a run ends in this order. Say it is over at 60s, and c1 has crashed for good:
//
//	60s  the other clients shut down. They get up to a minute, and here the last returns at 62s
//	62s  the functions given to Cleanup run
//	62s  once those have returned or wait, c1 unwinds, and all goroutines get a limited number of turns to end

// awaitProcesses gives the processes a minute to shut down, before Cleanup closes what they use.
func (d *machineDriver) awaitProcesses() {
	end := queue.Event{At: d.Now() + int64(time.Minute)}
	for (!d.returned() || d.hasBusyUser()) && !d.Until(end) {
	}
}

// hasBusyUser reports whether a user may still get a response, which a function given to Cleanup should know of.
func (d *machineDriver) hasBusyUser() bool {
	for i, working := range d.fleet.working {
		if d.w.Clients[i].Conf.User && working.Load() > 0 {
			return true
		}
	}
	return false
}

// cleanUp runs the functions given to Cleanup. Crashed machines unwind only when those functions have returned or wait,
// so the functions see only what a machine did before its crash.
func (d *machineDriver) cleanUp(cleanUp func()) {
	d.awaitProcesses()
	f := d.fleet
	for _, m := range f.clients {
		if d.stoppedForGood(m) {
			m.Unwind()
		}
		config := m.Config
		config.Seed = ^config.Seed
		config.NextRun = func(now int64) int64 { return now }
		f.cleaners = append(f.cleaners, f.Add(config))
	}
	if len(f.cleaners) > 0 {
		f.cleaning.Store(true)
		f.cleaners[0].Go(d.process(d.w.Clients[0], nil), func() {
			defer f.cleaning.Store(false)
			f.Acquire()
			cleanUp()
		})
	}
	d.run(d.Now())
	f.unwinds = true
	d.peers.endListeners()

	// A process may sleep without a context for as long as it likes, but not again and again. Other
	// goroutines get a few turns to release their global mutexes.
	const longest, maxTurns, fewTurns = 10 * 365 * 24 * time.Hour, 200_000, 500
	end := queue.Event{At: d.Now() + int64(longest)}
	for turns := 0; turns < maxTurns && !d.returned() && !d.Until(end); turns++ {
	}
	for turns := 0; turns < fewTurns && !d.Until(end); turns++ {
	}
}

// returned reports whether Cleanup's functions, and the processes of all clients that still run, have returned. A host
// may serve for ever.
func (d *machineDriver) returned() bool {
	for i, m := range d.fleet.clients {
		if d.fleet.working[i].Load() > 0 && !d.stoppedForGood(m) && !d.w.Clients[i].Conf.Host {
			return false
		}
	}
	return !d.fleet.cleaning.Load()
}

// Begins is called by World.Do. All functions given to Cleanup share a goroutine, which moves from client
// to client.
func (d *machineDriver) Begins(c *cluster.Client, p *world.Process) {
	d.fleet.Acquire()
	d.label(c)
	if m := scheduler.Current(); m != nil && m != d.fleet.clients[c.Slot] {
		d.fleet.cleaners[c.Slot].Join(d.process(c, p))
	}
}

func (d *machineDriver) stoppedForGood(m *scheduler.Machine) bool {
	i := slices.Index(d.fleet.clients, m)
	return i >= 0 && d.w.Clients[i].NextRun(d.Now()) == scenario.Never
}
