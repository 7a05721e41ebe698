package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/drawn"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/check/coverage/ledger"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/event"
	"driftlock/sim/internal/run/history"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/space"
	"driftlock/sim/internal/verdict"
	"driftlock/sim/scenario"
)

// This file lets a lease run out that voters grant (Process.Promises). The verdict knows when a rival could get such a lease,
// so one run shows its margin. That needs no rival and no bisection, and takes the place of package margin.

// A lapse is a promise of a run, after which its holder is to get no other. All faults begin just after the promise. So the
// run is the same until then, and the holder has sent its request but not yet got the reply.
type lapse struct {
	run        *outcome.Outcome
	key        string
	holder     int
	at, length clock.Duration
	delay      clock.Duration // of the replies, with the hardship lateReplies
	lacksDrift bool           // see noteUntriedDrift
}

// A hardship is what else happens in a lapse.
type hardship uint8

const (
	onlyDrift     hardship = iota
	lateReplies            // finds a holder that counts from the reply
	restarts               // finds voters that forget their promise
	steppedClocks          // finds a holder or a voter that counts on its wall clock
	hardships
)

// lapsesOf returns a lapse for each instant at which another machine has granted or renewed a lease.
func lapsesOf(r *outcome.Outcome) (list []lapse) {
	h, leases := r.History, verdict.PromisedLeases(&r.Verdict)
	for i := 0; len(leases) > 0 && i < len(h.All) && h.All[i].At < rules.CalmFrom(&r.Scenario); i++ {
		e := &h.All[i]
		if e.Kind != history.Promised || event.PromisedFor(e) == 0 {
			continue
		}
		l := lapse{run: r, key: h.Text(e.Key), at: clock.Duration(e.At + 1), length: clock.Duration(event.PromisedFor(e))}
		l.delay = l.length / 4
		l.holder = slices.IndexFunc(r.Scenario.Clients, func(c scenario.Client) bool { return c.Name == h.Text(e.Owner) })
		isNew := len(list) == 0 || list[len(list)-1] != l
		if isNew && l.holder >= 0 && l.holder != int(e.Client) && slices.ContainsFunc(leases, l.ends) {
			list = append(list, l)
		}
	}
	return list
}

// ends reports whether a lease rests on the promise of a lapse.
func (l lapse) ends(lease verdict.Lease) bool {
	return l.isOfHolder(lease) && lease.Granted < int64(l.at+l.length) && int64(l.at) <= lease.TrustEnds
}

func (l lapse) isOfHolder(lease verdict.Lease) bool {
	return lease.Key == l.key && lease.Client == l.run.Scenario.Clients[l.holder].Name
}

// scenario returns the run of a lapse with the worst clocks. Ok is false if the space rules out the partition or the hardship.
func (l lapse) scenario(sp space.Space, with hardship) (_ scenario.Scenario, ok bool) {
	editor, sc := target.NewEditor(sp), l.run.Scenario.Clone()
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.At >= l.at })
	clocks, voters := space.LeaseClocksIn(sp, &sc), l.voters()
	// A margin includes the steps of a server only if the test has said how large they are.
	if isOnServer := slices.Min(voters) < len(sc.Nodes); isOnServer && (with == steppedClocks || sp.Settings().Step != nil) {
		clocks = clocks.WithServerSteps(sp, sc.Lock, l.length)
	}
	if l.lacksDrift {
		clocks.Drift = 0
	}
	lasts := 2*l.length + clocks.Stop
	cut := target.Isolation(&sc, l.holder, l.at, l.at+lasts, nil)
	cut.OneWay = true // the grants still arrive
	if sc, ok = editor.WithCuts(sc, cut); !ok {
		return sc, false
	}

	// add keeps a change if the space allows it, and reports whether it does.
	add := func(changed scenario.Scenario, isAllowed bool) bool {
		if isAllowed {
			sc = changed
		}
		return isAllowed
	}
	add(editor.Admit(sc, func(sc *scenario.Scenario) {
		*sc = space.WithLeaseClocks(sp, *sc, clocks, sc.Clients[l.holder].Name, l.at, lasts)
	}))
	var peers []int // the other clients and hosts among the voters
	for _, voter := range voters {
		if client := voter - sc.PlaceOf(0); client >= 0 && client != l.holder {
			peers = append(peers, client)
		}
	}
	ok = with == onlyDrift
	switch with {
	case lateReplies:
		for _, t := range l.requests() {
			ok = add(editor.WithAimed(sc, &t, fault.LateReply, l.delay)) || ok
		}
	case restarts:
		for _, peer := range peers {
			crash := scenario.Fault{Kind: fault.Crash, On: sc.Clients[peer].Name, At: l.at + l.length/40, For: l.length / 40}
			if editor.MayRestart(sc.Clients[peer]) {
				ok = add(editor.WithFaults(sc, crash)) || ok
			}
		}
	case steppedClocks:
		for _, peer := range peers {
			add(editor.WithStep(sc, peer, l.at, l.length))
		}
		ok = add(editor.WithStep(sc, l.holder, l.at, -l.length)) || clocks.Jump > 0
	}
	return sc, ok
}

// voters returns the places of the machines that grant the lease.
func (l lapse) voters() (places []int) {
	for _, p := range l.run.Verdict.Promises {
		if p.Key == l.key && !slices.Contains(places, p.Node) {
			places = append(places, p.Node)
		}
	}
	return places
}

// requests returns the last requests that the holder has sent before the promise, all in one instant.
func (l lapse) requests() (last []target.Target) {
	h := l.run.History
	for n := range slices.Backward(h.Calls) {
		c := &h.Calls[n]
		if c.Client == l.holder && c.At < int64(l.at) && event.IsRequest(c) && (len(last) == 0 || c.At == last[0].At) {
			last = append(last, target.New(l.run.Scenario, h, n))
		}
	}
	return last
}

// DrawLapse returns a run of a service that has passed, with one lapse that its seed picks. Ok is false if it has no promise.
func DrawLapse(sp space.Space, r *outcome.Outcome) (_ scenario.Scenario, ok bool) {
	lapses, choice := lapsesOf(r), space.Seeded(r.Scenario.Seed)
	if len(lapses) == 0 || !rules.IsService(&r.Scenario) {
		return r.Scenario, false
	}
	latest := choice.Int("latest lapse", 0, int64(len(lapses)-1)) // early ones are likelier, because they make shorter reports
	l := lapses[choice.Int("lapse", 0, latest)]
	l.delay = l.length >> choice.Int("delay", 1, 5) // a long delay may only make the request time out
	if sc, ok := l.scenario(sp, hardship(choice.Int("hardship", 0, int64(hardships-1)))); ok {
		return sc, true
	}
	return l.scenario(sp, onlyDrift)
}

// seePromises plans the lapses of each new family of leases in a calm run. A section that ends within half of a TTL does not
// show when its holder would have stopped, so that is left to package margin.
func (s *Strategy) seePromises(r *outcome.Outcome) {
	for _, l := range verdict.PromisedLeases(&r.Verdict) {
		family := target.Family(l.Key)
		if isBrief(r, l) || s.work.promised[family] {
			continue
		}
		s.work.promised[family] = true
		e := &ledger.Entry{Subject: ledger.Work, Name: l.Key}
		p := priority{tier: min(s.marginTier(), clockSteps)}
		s.plan(e, p, func() ledger.Reason { return s.measureLapses(e, r.Scenario.Inputs) })
	}
}

func isBrief(r *outcome.Outcome, l verdict.Lease) bool {
	return !hasDeadline(l) && l.TrustEnds-l.Granted <= int64(r.Scenario.Lock.TTL/2)
}

func hasDeadline(l verdict.Lease) bool { return l.Deadline < scenario.Never/2 }

// mostLapses is how many promises of a calm run are tried: the grant, and the first renewals.
const mostLapses = 3

// measureLapses tries the lapses of a run with the fewest machines and of one with the most, and notes their least margin.
func (s *Strategy) measureLapses(e *ledger.Entry, inputs drawn.Inputs) ledger.Reason {
	why := ledger.NoCalmWork
	var worst lapse // that has shown the margin
	var grants []lapse
	for n, machines := range []int64{2, scenario.MaxMachines} {
		sc := s.withoutLatency(s.withWorstClocks(space.Clocks{}, machines))
		sc.Seed, sc.Inputs = uint64(n+1), inputs
		calm := s.try(sc, true)
		if calm == nil {
			return ledger.OutOfTime
		}
		lapses := slices.DeleteFunc(lapsesOf(calm), func(l lapse) bool { return target.Family(l.key) != target.Family(e.Name) })
		grants = append(grants, lapses[:min(len(lapses), 1)]...)
		for _, l := range lapses[:min(len(lapses), mostLapses)] {
			why = ledger.NoOutage
			before := e.Margin
			if !s.tryLapse(e, l) {
				return ledger.OutOfTime
			}
			if e.Margin != before {
				worst = l
			}
		}
	}
	if slices.ContainsFunc(grants, s.worksAfterPause) {
		e.Margin = nil // a pause can use up any margin
		return ledger.NoDeadline
	}
	if e.Margin != nil {
		s.noteUntriedDrift(e.Margin, worst)
		e.State = ledger.Measured
	}
	return why
}

// tryLapse runs a lapse with each hardship, and lowers the margin of an entry. It returns false if the search has ended first.
func (s *Strategy) tryLapse(e *ledger.Entry, l lapse) (isDone bool) {
	try := func(with hardship) bool {
		if s.lab.Status() != target.Searching {
			return false
		}
		r := s.try(l.scenario(s.Space, with))
		if isForMargin := with == onlyDrift || with == lateReplies; isForMargin && r != nil { // as in package margin
			l.lowerMargin(e, r)
		}
		return true
	}
	if !try(onlyDrift) || !try(lateReplies) {
		return false
	}
	// A holder that counts from the reply fails once that is later than its margin. A longer delay may only make it give up.
	if e.Margin != nil && e.Margin.Is >= 0 {
		l.delay = e.Margin.Is + l.length/1000
		if !try(lateReplies) {
			return false
		}
	}
	return s.OnlyMargin || try(restarts) && try(steppedClocks)
}

// worksAfterPause pauses a holder for a whole lease as it reads its grant, and reports whether it then still begins work that
// is not brief. Such a holder has no deadline. The run itself passes, because the pause excuses the section.
func (s *Strategy) worksAfterPause(l lapse) bool {
	requests := l.requests()
	sc, ok := l.scenario(s.Space, onlyDrift)
	if !ok || len(requests) == 0 {
		return false
	}
	first := &requests[len(requests)-1]
	r := s.try(s.WithAimed(sc, first, fault.PauseAfterReply, l.length))
	return r != nil && slices.ContainsFunc(verdict.PromisedLeases(&r.Verdict), func(lease verdict.Lease) bool {
		begins := clock.Duration(lease.Granted)
		isUnbacked := l.at+l.length-1 <= begins && begins < l.at+2*l.length // the promise is over, and the holder is still cut off
		return l.isOfHolder(lease) && isUnbacked && !isBrief(r, lease)
	})
}

// closestLease returns the lease with the least margin in the run of a lapse, and the end of its holder's trust. The lease is
// nil if none rests on the lapse's promise.
func (l lapse) closestLease(r *outcome.Outcome) (closest *verdict.Lease, trustEnds int64) {
	for _, lease := range verdict.PromisedLeases(&r.Verdict) {
		ends := lease.TrustEnds
		if hasDeadline(lease) {
			ends = lease.Deadline // the holder might have gone on until then
		}
		isCloser := closest == nil || lease.ExclusionEnds-ends < closest.ExclusionEnds-trustEnds
		if l.ends(lease) && lease.ExclusionEnds != scenario.Never && isCloser {
			closest, trustEnds = &lease, ends
		}
	}
	return closest, trustEnds
}

// lowerMargin notes the margin that the run of a lapse shows, if it is the least so far.
func (l lapse) lowerMargin(e *ledger.Entry, r *outcome.Outcome) {
	lease, trustEnds := l.closestLease(r)
	if lease == nil {
		return
	}
	if is := clock.Duration(lease.ExclusionEnds - trustEnds); e.Margin == nil || is < e.Margin.Is {
		e.Margin = &ledger.Margin{Is: is, Lease: l.length, In: r.Scenario, Holder: l.holder, Work: e.Name, Unfenced: true, IsPromised: true}
	}
}

// noteUntriedDrift finds out whether the code counts on package time, which does not drift in basic simulation. It runs a lapse
// with and without drift. If the holder's trust or the promises end at the same instant in both, they have ignored the drift.
func (s *Strategy) noteUntriedDrift(m *ledger.Margin, l lapse) {
	clocks := space.LeaseClocksIn(s.Space, &l.run.Scenario)
	if s.OnMachines || clocks.Drift == 0 {
		return
	}
	drifting := s.try(l.scenario(s.Space, onlyDrift))
	l.lacksDrift = true
	exact := s.try(l.scenario(s.Space, onlyDrift))
	if drifting == nil || exact == nil {
		return
	}
	lease, trustEnds := l.closestLease(drifting)
	exactLease, exactTrustEnds := l.closestLease(exact)
	if lease == nil || exactLease == nil {
		return
	}
	holderFollows, votersFollow := trustEnds != exactTrustEnds, lease.ExclusionEnds != exactLease.ExclusionEnds
	m.FollowsClock = holderFollows && votersFollow
	if holderFollows {
		return
	}
	// Each of the two sides takes about half of what the drift needs.
	m.UntriedDrift = space.LeaseClocks{Drift: clocks.Drift, Limit: clocks.Limit}.Allowance(l.length)
	if votersFollow {
		m.UntriedDrift /= 2
	}
}
