package aim

import (
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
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
	isOwn := lease.Key == l.key && lease.Client == l.run.Scenario.Clients[l.holder].Name
	return isOwn && lease.Granted < int64(l.at+l.length) && int64(l.at) <= lease.TrustEnds
}

// scenario returns the run of a lapse with the worst clocks. Ok is false if the space rules out the partition or the hardship.
func (l lapse) scenario(sp space.Space, with hardship) (_ scenario.Scenario, ok bool) {
	editor, sc := target.NewEditor(sp), l.run.Scenario.Clone()
	sc.Faults = slices.DeleteFunc(sc.Faults, func(f scenario.Fault) bool { return f.At >= l.at })
	lasts := 2*l.length + sc.ClockBound.Stop
	cut := target.Isolation(&sc, l.holder, l.at, l.at+lasts, nil)
	cut.OneWay = true // the grants still arrive
	if sc, ok = editor.WithCuts(sc, cut); !ok {
		return sc, false
	}
	add := func(changed scenario.Scenario, isAllowed bool) bool {
		if isAllowed {
			sc = changed
		}
		return isAllowed
	}
	holder, drift := sc.Clients[l.holder].Name, space.DriftIn(sp, &sc)
	if sc.ClockBound.DriftPPM == 0 { // without a Drift, one clock may have all of it, and advice must cover that
		sc.ClockBound.DriftPPM = int64(2 * drift / clock.PPM)
	}
	add(editor.WithFaults(sc, worstRates(&sc, holder, drift, l.at, lasts)...))
	has := func(kind, on string) bool {
		return slices.ContainsFunc(sc.Faults, func(f scenario.Fault) bool { return f.Kind == kind && f.On == on })
	}
	if stop := sc.ClockBound.Stop; stop > 0 && !has(fault.Blackout, holder) {
		add(editor.WithFaults(sc, scenario.Fault{Kind: fault.Blackout, On: holder, At: l.at, For: stop}))
	}
	jump, voters := sc.ClockBound.Jump, l.voters()
	if spare := spareForSteps(sp, &sc, drift); spare > 0 && slices.Min(voters) < len(sc.Nodes) {
		sc.ClockBound.Jump = sc.Lock.TTL - sc.Lock.Trust(sc.Lock.TTL) // a server without drift may step so far
		if with == steppedClocks {
			jump = spare
		}
	}
	ok = with == onlyDrift
	for _, voter := range voters {
		switch client := voter - sc.PlaceOf(0); {
		case client < 0 && jump > 0 && !has(fault.Step, sc.Place(voter)):
			add(editor.WithFaults(sc, scenario.Fault{Kind: fault.Step, On: sc.Place(voter), At: l.at, By: jump}))
		case client < 0 || client == l.holder:
		case with == restarts && editor.MayRestart(sc.Clients[client]):
			crash := scenario.Fault{Kind: fault.Crash, On: sc.Place(voter), At: l.at + l.length/40, For: l.length / 40}
			ok = add(editor.WithFaults(sc, crash)) || ok
		case with == steppedClocks:
			add(editor.WithStep(sc, client, l.at, l.length))
		}
	}
	switch with {
	case steppedClocks:
		ok = add(editor.WithStep(sc, l.holder, l.at, -l.length))
	case lateReplies:
		for _, t := range l.requests() {
			ok = add(editor.WithAimed(sc, &t, fault.LateReply, l.length/4)) || ok
		}
	}
	return sc, ok
}

// spareForSteps returns how far a server's clock may step in a space without a Step. That is what drift leaves of the allowance
// of the scenario's lock.
func spareForSteps(sp space.Space, sc *scenario.Scenario, drift clock.Drift) clock.Duration {
	if settings := sp.Settings(); settings.Step != nil || !settings.Allows(fault.Step) {
		return 0
	}
	trusted := drift.Rate().Elapsed((-drift).Rate().Reached(int64(sc.Lock.Trust(sc.Lock.TTL)))) // on the server's clock
	return sc.Lock.TTL - clock.Duration(trusted) - clock.Duration(arith.ExpiryRounding)
}

// worstRates returns the faults with which one clock is slow for a while, and all others are fast.
func worstRates(sc *scenario.Scenario, slow string, drift clock.Drift, at, lasts clock.Duration) (faults []scenario.Fault) {
	clients, places := sc.Machines()
	for i, name := range slices.Concat(clients, places[:len(sc.Nodes)]) {
		f := scenario.Fault{Kind: fault.Rate, On: name, At: at, For: lasts, Rate: drift.Rate()}
		if name == slow {
			f.Rate = (-drift).Rate()
		}
		if isUser := i < len(clients) && sc.Clients[i].User; drift > 0 && !isUser {
			faults = append(faults, f)
		}
	}
	return faults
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
	if sc, ok := l.scenario(sp, hardship(choice.Int("hardship", 0, int64(hardships-1)))); ok {
		return sc, true
	}
	return l.scenario(sp, onlyDrift)
}

// seePromises plans the lapses of each new family of leases in a calm run. The end of a brief section does not show when its
// holder would have stopped, so that is left to package margin.
func (s *Strategy) seePromises(r *outcome.Outcome) {
	for _, l := range verdict.PromisedLeases(&r.Verdict) {
		family := target.Family(l.Key)
		isBrief := !hasDeadline(l) && l.TrustEnds-l.Granted <= int64(r.Scenario.Lock.TTL)
		if isBrief || s.work.promised[family] {
			continue
		}
		s.work.promised[family] = true
		e := &ledger.Entry{Subject: ledger.Work, Name: l.Key}
		p := priority{tier: min(s.marginTier(), clockSteps)}
		s.plan(e, p, func() ledger.Reason { return s.measureLapses(e, r.Scenario.Inputs) })
	}
}

func hasDeadline(l verdict.Lease) bool { return l.Deadline < scenario.Never/2 }

// mostLapses is how many promises of a calm run are tried: the grant, and the first renewals.
const mostLapses = 3

// measureLapses tries the lapses of a run with the fewest machines and of one with the most, and notes their least margin.
func (s *Strategy) measureLapses(e *ledger.Entry, inputs drawn.Inputs) ledger.Reason {
	why := ledger.NoCalmWork
	for n, machines := range []int64{2, scenario.MaxMachines} {
		sc := s.withoutLatency(s.withWorstClocks(space.Clocks{}, machines))
		sc.Seed, sc.Inputs = uint64(n+1), inputs
		calm := s.try(sc, true)
		if calm == nil {
			return ledger.OutOfTime
		}
		lapses := slices.DeleteFunc(lapsesOf(calm), func(l lapse) bool { return target.Family(l.key) != target.Family(e.Name) })
		for _, l := range lapses[:min(len(lapses), mostLapses)] {
			why = ledger.NoOutage
			for with := range hardships {
				isForMargin := with <= lateReplies // as in package margin, steps and restarts don't count
				if s.lab.Status() != target.Searching {
					return ledger.OutOfTime
				} else if !isForMargin && s.OnlyMargin {
					continue
				}
				if r := s.try(l.scenario(s.Space, with)); r != nil && isForMargin {
					l.lowerMargin(e, r)
				}
			}
		}
	}
	if e.Margin != nil {
		e.State = ledger.Measured
	}
	return why
}

// lowerMargin notes the margin that the run of a lapse shows, if it is the least so far.
func (l lapse) lowerMargin(e *ledger.Entry, r *outcome.Outcome) {
	for _, lease := range verdict.PromisedLeases(&r.Verdict) {
		ends := lease.TrustEnds
		if hasDeadline(lease) {
			ends = lease.Deadline // the holder might have gone on until then
		}
		is := clock.Duration(lease.ExclusionEnds - ends)
		if l.ends(lease) && lease.ExclusionEnds != scenario.Never && (e.Margin == nil || is < e.Margin.Is) {
			e.Margin = &ledger.Margin{Is: is, Lease: l.length, In: r.Scenario, Holder: l.holder, Work: e.Name, Unfenced: true, IsPromised: true}
		}
	}
}
