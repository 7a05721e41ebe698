// Package inject injects the aimed faults of a scenario. Such a fault has no fixed time. It waits for a call of the
// clients' code, or for a place where that code reads the clock or locks a mutex, and strikes there.
package inject

import (
	"cmp"
	"context"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/run/callinfo"
	"driftlock/sim/internal/run/callsite"
	"driftlock/sim/internal/run/cluster"
	"driftlock/sim/internal/run/debugger"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// A Striker has the state of a world's aimed faults.
type Striker struct {
	w    *world.World
	aims []aim // in the order of the scenario
	aimIndex
	places callsite.Places // outlasts a run
}

// New returns the Striker for a world.
func New(w *world.World) world.Striker { return &Striker{w: w} }

// Of returns the Striker that New has made for a world. Drivers tell it of the calls that they carry.
func Of(w *world.World) *Striker { return w.Striker().(*Striker) }

// Reset implements world.Striker.
func (s *Striker) Reset() {
	s.aims = nil
	for _, a := range s.w.Scenario.Aimed {
		s.aims = append(s.aims, aim{Aimed: a, kind: fault.Aimed(a.Kind), struckAt: -1})
	}
	s.aimIndex = newAimIndex(s.aims)
}

// An aim is the state of an aimed fault.
type aim struct {
	scenario.Aimed
	kind     fault.AimedKind
	struckAt int64       // -1: not yet
	passed   map[int]int // by server: how many such calls there have been, if it has no group
	group    *aimGroup   // nil unless it strikes a call as that is sent
	awaited  int         // how many of the calls that it has struck have not returned
}

// Aim implements world.Striker.
func (s *Striker) Aim(p *world.Process, server int, calls ...history.Call) (returned func()) {
	if len(s.aims) == 0 {
		return nil
	}
	client, _ := s.w.Of(p)
	return s.aim(p, server, calls, func(a scenario.Aimed) {
		kind := fault.Aimed(a.Kind)
		for i, n := range s.w.Scenario.Nodes {
			switch {
			case i != server && server != world.AllServers:
			case kind.Victim == fault.Server:
				s.w.Inject(scenario.Fault{Kind: kind.Like, On: cmp.Or(n.Alias, n.Name), At: clock.Duration(s.w.Now), For: a.For})
			case kind.Victim == fault.Write:
				client.Disturb(i, true, network.Rule{})
			default:
				client.Disturb(i, kind.Victim == fault.Reply, network.Rule{Late: a.For, Drop: a.For == 0})
			}
		}
	})
}

// Send is Aim and World.Called for a message to another client. Disturb applies a fault to the message, or to its reply. N is the
// number of the call in the history.
func (s *Striker) Send(p *world.Process, to int, c history.Call, disturb func(scenario.Aimed)) (n int, returned func()) {
	client, process := s.w.Of(p)
	c.At, c.ToPeer = s.w.Now, true
	if to != client.ID && !c.Trip.IsAside {
		s.crashReceiver(to, &c)
		returned = s.aim(p, world.AllServers, []history.Call{c}, disturb)
	}
	s.w.Note(&history.Event{
		Kind: history.Requested, Client: int16(client.ID), Node: int16(s.w.Scenario.PlaceOf(to)), Proc: int16(process),
		Note: s.w.History.Number(c.Text),
	})
	n = len(s.w.History.Calls)
	s.w.Called(p, c)
	return n, returned
}

// Request is Send for a request on a connection. The result is to be called with the reply, before the code sees that.
func (s *Striker) Request(p *world.Process, to int, c history.Call, disturb func(scenario.Aimed)) (answered func(reply string)) {
	n, returned := s.Send(p, to, c, disturb)
	return func(reply string) {
		if n < len(s.w.History.Calls) && !s.w.History.Closed {
			c := &s.w.History.Calls[n]
			c.Reply, c.Result = reply, cmp.Or(c.Result, history.Succeeded) // a store has said more
			c.Trip.Returned = callinfo.Instant{Step: s.w.History.Len(), At: s.w.Now}
			s.w.Rules().Notes.Answer(n, s.w.Now)
		}
		if returned != nil {
			returned()
		}
	}
}

func (s *Striker) aim(p *world.Process, server int, calls []history.Call, disturb func(scenario.Aimed)) (returned func()) {
	isLate := false // by a fault with Every
	var counted []*aimGroup
	due := s.countCalls(p, server, calls, &counted, -1)
	for len(due) > 0 {
		i, began := due[0], s.w.Now
		due = due[1:]
		a := &s.aims[i]
		n := slices.IndexFunc(calls, func(c history.Call) bool { return s.waitsFor(a, p, &c) })
		if n < 0 || a.Every && isLate {
			continue
		}
		isLate = isLate || a.Every
		if a.struckAt < 0 {
			s.noteStrike(i, &calls[n], s.w.CallLog.NoteStack())
			if a.kind.Victim == fault.Connection {
				s.w.WatchSilence(p, n)
			}
		} else if server == world.AllServers && !a.Every || a.awaited == 0 && a.kind.Victim == fault.Caller {
			continue // it is not the same call to another server
		} else if a.kind.Victim == fault.Connection {
			continue // only one stays silent
		}
		if a.kind.Victim != fault.Caller {
			disturb(a.Aimed)
		} else if after := s.strike(a, p, &calls[n]); after != nil && returned == nil {
			returned = after
		}
		if s.w.Now > began { // during that pause, later faults may have begun to wait for the same call
			due = append(due, s.countCalls(p, server, calls, &counted, i)...)
			slices.Sort(due)
		}
	}
	for _, i := range s.unsent { // a late commit will strike in the store's goroutine
		a := &s.aims[i]
		if a.kind.Victim == fault.Commit && slices.ContainsFunc(calls, func(c history.Call) bool { return s.waitsFor(a, p, &c) }) {
			s.w.Cluster.Break().Pass(debugger.FirstFault)
		}
	}
	return returned
}

// crashReceiver crashes the client to which a request is about to go, if a fault waits for that.
func (s *Striker) crashReceiver(to int, c *history.Call) {
	for _, i := range s.unsent {
		a, receiver := &s.aims[i], s.w.Current(to)
		waits := a.kind.Victim == fault.Receiver && a.struckAt < 0 && a.On == receiver.Conf.Name && s.isAwaited(a, c)
		if waits && !a.skips(world.AllServers) && !receiver.Dead {
			s.noteStrike(i, c, s.w.CallLog.NoteStack())
			s.w.NoteEnd(to, 0)
			s.w.Inject(scenario.Fault{Kind: a.kind.Like, On: a.On, At: clock.Duration(s.w.Now)})
		}
	}
}

// DelayCommit is told that a store is about to commit writes for the nth call of the history, which p has made. It
// returns how much later that is to happen.
func (s *Striker) DelayCommit(p *world.Process, n int) time.Duration {
	s.w.Rules().Notes.Commit(n)
	s.w.History.Calls[n].Trip.Wrote = true
	for _, i := range s.unsent {
		a, c := &s.aims[i], &s.w.History.Calls[n]
		if a.kind.Victim == fault.Commit && a.struckAt < 0 && s.waitsFor(a, p, c) && !a.skips(world.AllServers) {
			s.noteStrike(i, c, s.w.CallLog.StackOfCall(n))
			return time.Duration(a.For)
		}
	}
	return 0
}

// skips counts a call that the fault waits for, and reports whether that is not the one to strike.
func (a *aim) skips(server int) bool {
	if a.Nth == 0 {
		return false
	}
	if a.passed == nil {
		a.passed = map[int]int{}
	}
	a.passed[server]++
	return a.passed[server] != a.Nth
}

func (s *Striker) waitsFor(a *aim, p *world.Process, c *history.Call) bool {
	return a.On == p.Client() && hasVictim(c, a.kind.Victim) && s.isAwaited(a, c)
}

// hasVictim reports whether a call has what a kind of fault strikes, such as a Redis server or a connection.
func hasVictim(c *history.Call, victim fault.Victim) bool {
	switch victim {
	case fault.Server, fault.Write:
		return !c.ToPeer
	case fault.Session:
		return c.ToPeer && !c.Trip.IsMail
	case fault.Connection:
		return event.IsMessage(c) && !c.Trip.IsMail
	case fault.Statement:
		return c.Trip.MayTimeOut
	}
	return true
}

// isAwaited is waitsFor, whoever makes the call.
func (s *Striker) isAwaited(a *aim, c *history.Call) bool {
	matchesName := a.Call == c.Name || a.Call == "" && isAnyRequest(c)
	matchesKey := a.Key == "" || a.Key == c.Key
	if !matchesName || !matchesKey || s.w.IsOver() {
		return false
	}
	hasBegun := int64(a.From) <= s.w.Now
	endsBeforeRecovery := s.w.Now+int64(a.For) < rules.CalmFrom(&s.w.Scenario)
	// Without Every, a fault strikes at one instant only. It may strike several calls then, such as one to each server.
	isSpent := a.struckAt >= 0 && a.struckAt != s.w.Now && !a.Every
	return hasBegun && endsBeforeRecovery && !isSpent
}

// isAnyRequest reports whether a fault that names no call matches a call.
func isAnyRequest(c *history.Call) bool { return !event.IsLocal(c.Name) && !event.IsPing(c) }

func (s *Striker) noteStrike(i int, c *history.Call, stack int) {
	a := &s.aims[i]
	a.struckAt = s.w.Now
	if a.group != nil && !a.Every {
		a.group.waiting--
		a.group.struckAt = s.w.Now
	}
	s.w.Cluster.Break().Pass(debugger.FirstFault)
	struck := history.Strike{Aimed: a.Aimed, Index: i, Step: s.w.History.Len()}
	struck.Call, struck.Key, struck.Site, struck.From = c.Name, c.Key, c.Site, clock.Duration(s.w.Now)
	if c.Trip.IsMail {
		stack = c.Trip.Mail.Stack
	}
	s.w.History.Strikes = append(s.w.History.Strikes, struck)
	s.w.CallLog.AddStrike(stack)
	inOtherGoroutine := a.kind.InCode() || a.kind.Victim == fault.Commit || c.Trip.IsMail
	if s.w.Mode().Inspect && !inOtherGoroutine {
		s.w.CallLog.AddTraces(world.Stacks(func(_, _ string) bool { return true }))
	}
}

// strike does what happens to the machine before a call, and returns what comes after it, or nil.
func (s *Striker) strike(a *aim, p *world.Process, c *history.Call) (after func()) {
	// A lock looks at its clock before it returns, so a pause after its reply would come after the last check.
	// In a service, the pause of a Redis command begins once the reply has arrived, so it trips no read timeout.
	afterArrival := c.IsCommand() && rules.IsService(&s.w.Scenario)
	inFlight := !event.IsLocal(c.Name) && !afterArrival
	switch {
	case a.kind.Moment == fault.BeforeCall:
		s.stop(p, a.fault())
	case a.kind.Moment == fault.InFlight && inFlight:
		f := a.fault()
		f.At = clock.Duration(s.w.Now) + moment
		s.w.Inject(f)
	case a.kind.Like == fault.Crash && c.Trip.IsMail: // no reply need come
		client, _ := s.w.Of(p)
		s.w.Await(s.w.Now+int64(moment), func() { s.crash(client, a.fault()) })
	default:
		a.awaited++
		return func() { s.strikeAfter(a, p) }
	}
	return nil
}

func (s *Striker) strikeAfter(a *aim, p *world.Process) {
	s.w.Driver().Enter(p, history.Faulted, "")
	defer s.w.EndTurn()
	a.awaited--
	if a.awaited > 0 || s.w.IsOver() {
		return
	}
	if a.kind.Like == fault.Crash {
		client, _ := s.w.Of(p)
		s.w.NoteEnd(client.ID, a.For)
	}
	s.stop(p, a.fault())
	if a.kind.Moment == fault.BeforeCheck {
		_ = s.w.Driver().Wait(context.Background(), p, 1) // it fails only when the run is over
	}
}

// crash crashes a program now, unless that or the run has ended.
func (s *Striker) crash(c *cluster.Client, f scenario.Fault) {
	if c.Dead || s.w.IsOver() {
		return
	}
	f.At = clock.Duration(s.w.Now)
	s.w.NoteEnd(c.ID, f.For)
	s.w.Inject(f)
}

// fault returns the fault of the caller's machine, without its time.
func (a *aim) fault() scenario.Fault {
	return scenario.Fault{Kind: a.kind.Like, On: a.On, For: a.For, Strict: a.Strict}
}

// moment is longer than a write takes, and shorter than a round trip.
const moment = clock.Duration(3 * time.Microsecond)

// stop pauses or crashes the machine of the calling process, and returns when it runs again.
func (s *Striker) stop(p *world.Process, f scenario.Fault) {
	client, _ := s.w.Of(p)
	f.On, f.At = p.Client(), clock.Duration(s.w.Now)
	if f.Kind == fault.Pause && (s.w.IsWriting(client) || s.isPreempted(client)) { // the pause lets that other goroutine go first
		f.At += moment
	}
	s.w.Inject(f)
	s.w.AwaitHealing(p)
}
