package bubble

import (
	"context"
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/usercode/scheduler"
)

// This file follows an action of simtest.Repeat through the goroutines that it starts, and the requests that they make.

// WorksFor implements world.Program.
func (p process) WorksFor(step *inputs.Step) {
	p.action = step
	scheduler.Current().Join(p)
}

// Action implements world.MachineDriver. A goroutine that outlives its action no longer works for it, because the first
// action may have started a worker for all.
func (d *machineDriver) Action() *inputs.Step {
	p, _ := scheduler.CurrentProcess().(process)
	step := p.action
	if r := d.Serving(context.Background()); r != nil {
		step = r.Action
	}
	if !step.IsRunning() {
		return nil
	}
	return step
}

// noteDial notes a connection to another machine, if that is a client.
func (p process) noteDial(s *socket) {
	to := s.kernel.Other
	if to == p.client.ID || p.d.w.Scenario.Clients[to].Host {
		return
	}
	p.d.w.Rules().Output.Notes.Dial(s.kernel.Remote.Port)
	if p.client.Conf.User {
		s.peers.ofUsers = append(s.peers.ofUsers, s)
	}
}

// noteFailedDial tells the action of the calling goroutine, because a dial that fails leaves no call in the history.
func (p process) noteFailedDial() {
	if p.action.IsRunning() {
		p.action.Result.HasFailedDial = true
	}
}

// DropIdleConnections implements world.Program.
func (p process) DropIdleConnections() {
	n, h := p.acquirePeers(), &p.d.w.History
	n.ofUsers = slices.DeleteFunc(n.ofUsers, func(s *socket) bool { return s.kernel.Closed() })
	for _, s := range n.ofUsers {
		if s.kernel.Client != p.client || !s.carriesHTTP || h.Closed {
			continue
		}
		if isIdle := s.calledAs > 0 && h.Calls[s.calledAs-1].Result != history.Unanswered; isIdle {
			s.kernel.Shutdown(false)
		}
	}
}
