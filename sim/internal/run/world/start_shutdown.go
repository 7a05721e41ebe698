package world

import (
	"errors"
	"fmt"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file starts the program of each client, shuts it down, and starts it again.

// A program is the processes of a client, from their start until a crash or a shutdown.
type program struct {
	running  int  // processes that have not returned
	stopping bool // it is being shut down
	restart  clock.Duration
	began    int64
}

// programs has the programs of all clients, and what it takes to start them again.
type programs struct {
	workload   func(*scenario.Client) Workload
	bySlot     []program // by the Slot of their client
	downs      []int     // how often the program of each client was ended
	supervisor supervisor
}

func (ps *programs) reset(clients int) {
	ps.bySlot, ps.downs = make([]program, clients), make([]int, clients)
	ps.supervisor.reset(clients)
}

// errShutdown is the cause of the contexts of a client that is shut down.
var errShutdown = errors.New("sim: the client is being shut down")

// planPrograms starts the clients at their times, and plans what follows from the faults that end them.
func (w *World) planPrograms(workload func(*scenario.Client) Workload) {
	w.programs.workload = workload
	for _, c := range w.Clients {
		if c.Conf.Start == 0 {
			w.start(c)
		} else {
			w.Await(int64(c.Conf.Start), func() { w.start(c) })
		}
	}
	for _, f := range w.Scenario.Faults {
		id := slices.IndexFunc(w.Scenario.Clients, func(c scenario.Client) bool { return c.Name == f.On })
		switch {
		case id < 0:
		case f.Kind == fault.Shutdown:
			w.Await(int64(f.At), func() { w.shutDown(w.Current(id), f.For) })
		case f.Kind == fault.Crash && f.For > 0:
			w.Await(int64(f.At), func() { w.NoteEnd(id, f.For) })
		case f.Kind == fault.Crash && rules.IsService(&w.Scenario): // it cancels a start that is still to come
			w.Schedule(int64(f.At), func() { w.NoteEnd(id, 0) })
		}
	}
}

func (w *World) start(c *cluster.Client) {
	if !c.Dead {
		w.begin(c, c.Conf.Name, w.booted(w.programs.workload(c.Conf)))
		w.programs.bySlot[c.Slot].began = w.Now
	}
}

// booted returns a workload that first initializes the variables of its program, if that has its own.
func (w *World) booted(work Workload) Workload {
	if w.rules.Variables == nil {
		return work
	}
	return func(p *Process) {
		if !w.onMachines() {
			p.misused(`simtest.OwnVariables needs full simulation: use package simtest, and "go tool replay test"`)
			return
		}
		w.driver.Boot(p)
		work(p)
	}
}

// hosted returns the program of a host, which may be nil, if it can run.
func hosted(program Workload) Workload {
	return func(p *Process) {
		switch {
		case !p.client.Conf.Host:
			p.misused(fmt.Sprintf("the host %q has the name of a client", p.Client()))
		case program == nil && p.client.Conf.User:
			p.misused(fmt.Sprintf("the scenario has the user %q, and the test has not: add it with simtest.Users", p.Client()))
		case program == nil:
			p.misused(fmt.Sprintf("the host %q has no program: give it one with simtest.Host", p.Client()))
		case !p.w.onMachines():
			p.misused(fmt.Sprintf(`the host %q needs full simulation: use package simtest, and "go tool replay test"`,
				p.Client()))
		default:
			program(p)
		}
	}
}

// NoteEnd notes that the program of a client has ended. It starts again after some time, unless that is 0.
func (w *World) NoteEnd(id int, restart clock.Duration) {
	w.programs.downs[id]++
	if downs := w.programs.downs[id]; restart > 0 {
		w.Await(w.Now+int64(restart), func() {
			if w.programs.downs[id] == downs && !w.ending.over.Load() {
				w.start(w.Restart(id))
			}
		})
	}
}

// shutDown ends the contexts of a program. As in a deployment, it is killed at the end of the grace period.
func (w *World) shutDown(c *cluster.Client, restart clock.Duration) {
	if c.Dead || w.programs.bySlot[c.Slot].stopping || w.ending.over.Load() {
		return
	}
	w.programs.bySlot[c.Slot].stopping, w.programs.bySlot[c.Slot].restart = true, restart
	for _, p := range w.processes[c.ID] {
		if p.client == c {
			w.endContext(p, errShutdown)
		}
	}
	w.exitIfDone(c)
	w.Schedule(w.Now+int64(w.Scenario.Service.Shutdown), func() {
		if !c.Dead && !w.ending.over.Load() {
			w.inspect(c)
			w.noteKilled(c)
			w.exit(c, history.Event{Kind: history.Killed})
		}
	})
}

// exitIfDone ends a program that is being shut down, if its processes have returned.
func (w *World) exitIfDone(c *cluster.Client) {
	if program := w.programs.bySlot[c.Slot]; program.stopping && program.running == 0 && !c.Dead && !w.History.Closed {
		w.exit(c, history.Event{Kind: history.Ended, Value: 1, Note: w.History.Number("its program has ended")})
	}
}

func (w *World) exit(c *cluster.Client, e history.Event) {
	e.Client, e.Node, e.Proc = int16(c.ID), -1, -1
	w.Note(&e)
	c.Stop()
	c.CloseStreams()
	w.NoteEnd(c.ID, w.programs.bySlot[c.Slot].restart)
}
