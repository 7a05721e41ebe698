package margin

import (
	"cmp"
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

// This file runs trials. A trial is the baseline with the holder partitioned at a cut point, the holder delayed, and the
// rivals moved. For a key of 10 s that the holder has set at time 0, one trial and its result are:
//
//	holder paused after its SET for 7.1s, rival starts at 9.95s => holder works until 9.045s, rival begins at 9.95s
//
// A rivalSearch (rival.go) and a holderSearch (holder.go) decide which trials to run.

// precision is where a bisection ends, for a lease of a quarter of a second or more. Half as much costs one more trial in
// each bisection, and shows little, because Redis rounds to milliseconds.
const precision = clock.Duration(250 * time.Microsecond)

// A trialRunner runs the trials at one cut point of one baseline.
type trialRunner struct {
	*env
	*baseline
	cutPoint
	scale   clock.Duration   // the lease lasts for less than twice as long
	lastRun *outcome.Outcome // of the last trial

	entered  *target.Target // the first entry of the holder into its section after the cut point, or nil
	deadline clock.Duration // a guess: how long after the cut a pause may end so that the holder still works; 0: none

	hasTicker bool // the holder's work may wait for a ticker: the rival's does, or see mayHaveTicker
}

// cut returns when the holder is cut off, if it has no delay.
func (e *trialRunner) cut() clock.Duration { return e.lastAnswered + 1 }

func (p cutPoint) isRenewal() bool { return p.renewal != (target.CallID{}) }

// horizon returns a time at which the lease is over.
func (e *trialRunner) horizon() clock.Duration { return e.cut() + 2*e.scale }

// isAtOnce reports whether a rival begins too soon after the cut for the lease to have kept it out.
func (e *trialRunner) isAtOnce(begins clock.Duration) bool { return begins-e.cut() < e.scale/100 }

func (e *trialRunner) precision() clock.Duration { return max(1, min(precision, e.scale/1000)) }

// smallDelay returns a time that trips no timeout, and that neither the precision nor a server's rounding hides.
func (e *trialRunner) smallDelay() clock.Duration { return 8 * e.precision() }

// grantTime is longer than a rival needs from its first request until its work.
func (e *trialRunner) grantTime() clock.Duration { return 4*e.precision() + 2*e.connectTime() }

// getsIn reports whether the rival of one trial enters no later than that of another, but for rounding.
func (e *trialRunner) getsIn(result, than trialResult) bool {
	return result.rivalEnters <= than.rivalEnters+e.smallDelay()/2
}

// A trial is a run of the baseline in which the holder is cut off after the cut point.
type trial struct {
	grantorFault scenario.Fault // a crash or reset of a machine that has granted the lease, at the cut; zero: none
	delays       []holderDelay
	rival        rivalTiming
	cutLater     clock.Duration // the cut begins so much later
	cutsOffHosts bool           // the holder also loses baseline.reachableHosts
}

// A holderDelay is a pause of the holder, a late reply to it, a lost request, or a late start of its program.
type holderDelay struct {
	kind     delayKind
	calls    []target.Target // the calls at which the delay hits
	at, by   clock.Duration  // when it begins in the baseline, and how long it lasts
	movesCut bool            // the delay comes before the cut point, and so moves it by as much

	// earlier is by how much a pause begins sooner than the other delays suggest, because the work waits for a tick.
	earlier clock.Duration

	// isAtLastCheck is true for a pause that begins right before a holder with a ticker last checks its deadline.
	isAtLastCheck bool

	// windDown is when a holder has stayed in its section after a pause that has outlasted its lease. Only what it does
	// beyond that is work by its own choice. Compare it with another time through repeatedAt.
	windDown span

	// precedesCheck is true for a pause at a place where the holder has withstood a pause that outlasts its lease.
	precedesCheck bool

	// isEvery is true for a late reply or a lost request that hits all later such calls too.
	isEvery bool

	// precedesWait is true for a late reply to the request before a blocking one, which then waits less.
	precedesWait bool

	// keepsDeadline is true for a late start of a holder that counts from the reply to its request.
	keepsDeadline bool
}

type delayKind uint8

const (
	lateStart delayKind = iota
	lateReply
	lostRequest // it has no length
	pauseAtCut
	pauseInFlight
	pauseAfterReply // at the call that enters a section, this pause begins just inside
	pauseBeforeCheck
)

func (h holderDelay) isPause() bool { return h.kind >= pauseAtCut }

// skipsWait reports whether the holder only waits less for the same grant. That may move its deadline, and not its work.
func (h holderDelay) skipsWait() bool { return h.kind == lateStart && !h.movesCut || h.precedesWait }

// with returns the trial with a further delay of some length.
func (t trial) with(h holderDelay, by clock.Duration) trial {
	h.by = by
	t.delays = append(slices.Clip(t.delays), h)
	return t
}

// pause returns the delay that pauses the holder, or nil.
func (t trial) pause() *holderDelay {
	if i := slices.IndexFunc(t.delays, holderDelay.isPause); i >= 0 {
		return &t.delays[i]
	}
	return nil
}

// unpaused returns the trial without a pause of the holder.
func (t trial) unpaused() trial {
	t.delays = slices.DeleteFunc(slices.Clone(t.delays), holderDelay.isPause)
	return t
}

// delayedInstead returns the trial with a late reply in place of a pause at that reply. Ok is false if it has no such
// pause.
func (t trial) delayedInstead() (_ trial, ok bool) {
	t.delays = slices.Clone(t.delays)
	p := t.pause()
	if p == nil || len(p.calls) == 0 || !event.IsRequest(&p.calls[0].Call) {
		return t, false
	}
	p.kind = lateReply
	return t, true
}

// withDelaysUpTo returns the trial with no delay that is longer than some time.
func (t trial) withDelaysUpTo(longest clock.Duration) trial {
	t.delays = slices.Clone(t.delays)
	for i := range t.delays {
		t.delays[i].by = min(t.delays[i].by, longest)
	}
	return t
}

// withShorterPause returns the trial with a pause that is shorter by some time, if it has one that can be.
func (t trial) withShorterPause(by, shortest clock.Duration) trial {
	t.delays = slices.Clone(t.delays)
	if p := t.pause(); p != nil && p.by-by > shortest {
		p.by -= by
	}
	return t
}

// withEarlierPause returns the trial with a pause that begins sooner by some time and ends when it did, if it can.
func (t trial) withEarlierPause(by, shortest clock.Duration) trial {
	t.delays = slices.Clone(t.delays)
	if p := t.pause(); p != nil && p.by+by-p.earlier > shortest {
		p.by, p.earlier = p.by+by-p.earlier, by
	}
	return t
}

// workMovedBy adds up the delays that move the work of a holder without a ticker.
func (t trial) workMovedBy() clock.Duration {
	return t.totalDelay(func(h holderDelay) bool { return !h.isPause() && !h.skipsWait() })
}

// totalDelay adds up the delays of some sort.
func (t trial) totalDelay(counts func(holderDelay) bool) (sum clock.Duration) {
	for _, h := range t.delays {
		if counts(h) {
			sum += h.by
		}
	}
	return sum
}

// cutMovedBy adds up the delays that move the cut, and begin by some time of the baseline.
func (t trial) cutMovedBy(at clock.Duration) clock.Duration {
	return t.totalDelay(func(h holderDelay) bool { return h.movesCut && h.at <= at })
}

// A rivalTiming says when the rivals ask.
type rivalTiming struct {
	starts [2]clock.Duration // of the first two rivals, if the holder works alone; never: after the outage
	pause  scenario.Fault    // of one rival; zero: none
	late   scenario.Aimed    // delays a request of one rival, or its reply; zero: none

	isKeptOut bool // the first rival reaches no machine before the cut, so it can start early without taking the lease

	// These move a first rival that asks on a schedule.
	isOverdue bool           // it starts before the holder asks, and its pause begins before its own first request
	setBack   clock.Duration // its wall clock goes back by this before it starts
}

// later returns the timing in which the rivals ask some time later.
func (p rivalTiming) later(by clock.Duration) rivalTiming {
	if p.isOverdue {
		p.pause.For += by
		return p
	}
	for i := range p.starts {
		p.starts[i] = min(p.starts[i], never-by) + by
	}
	p.pause.At += by
	p.late.From += by
	return p
}

// unmovedRivals is the timing of the baseline: rivals that start late do so only after the outage.
var unmovedRivals = rivalTiming{starts: [2]clock.Duration{never, never}}

// outage returns when the holder is cut off in a trial.
func (e *trialRunner) outage(t trial) (from, until clock.Duration) {
	from = e.cut() + t.cutLater + t.cutMovedBy(never)
	return from, from + target.OutlastingTTLs*e.scale
}

// scenario returns the scenario of a trial, and whether the space has it.
func (e *trialRunner) scenario(t trial) (_ scenario.Scenario, ok bool) {
	from, until := e.outage(t)
	cuts := e.partition(from, until, t.cutsOffHosts)
	if t.rival.isKeptOut {
		cuts = append(cuts, e.cutBeforeGrant(from))
	}
	sc, ok := e.WithCuts(e.sc, cuts...)
	if !ok {
		return sc, false
	}
	sc, ok = e.Admit(sc, func(sc *scenario.Scenario) {
		for i := range sc.Network.Cuts { // the bare majority lasts until the holder is cut off from all
			c := &sc.Network.Cuts[i]
			isFromVoters := len(e.unreachableVoters) > 0 && slices.Equal(c.To, e.unreachableVoters)
			if isFromVoters && c.Refuse && !c.OneWay {
				c.For = max(c.For, from-c.At)
			}
		}
		if e.alone {
			start(sc, e.lateStarters, min(t.rival.starts[0], until), min(t.rival.starts[1], until), until)
		}
		if hasOneUser := e.isOnRequest() && len(e.lateStarters) == 0; hasOneUser && e.settings.Allows(fault.Reset) {
			user := sc.Clients[users(sc)[0]].Name // without a reset it would wait for the holder
			sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Reset, On: user, At: from + e.connectTime()})
		}
		if by := t.rival.setBack; by > 0 {
			sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Step, On: sc.Clients[e.rivals[0]].Name, By: -by})
		}
		if t.grantorFault.Kind != "" {
			t.grantorFault.At = from
			sc.Faults = append(sc.Faults, t.grantorFault)
		}
		pause := e.rivalsPause(t)
		if pause.For > 0 {
			sc.Faults = append(sc.Faults, pause)
		}
		sc.Network.Cuts = append(sc.Network.Cuts, e.cutsAroundPausedRival(pause)...)
	})
	if late := t.rival.late; ok && late.For > 0 {
		sc, ok = space.Admit(e.Space, sc, late, late.From)
	}
	for i := 0; ok && i < len(t.delays); i++ {
		sc, ok = e.withDelay(sc, t, t.delays[i])
	}
	return sc, ok
}

// scenarioOfAnyLength is scenario, but goes beyond the Length of the space if the trial needs that.
func (e *trialRunner) scenarioOfAnyLength(t trial) (_ scenario.Scenario, fitsLength, ok bool) {
	if sc, ok := e.scenario(t); ok {
		return sc, true, true
	}
	unbounded := *e
	unbounded.env = newEnv(e.testbed, Config{Space: e.Space.WithoutLength(), Options: e.Options})
	sc, ok := unbounded.scenario(t)
	return sc, false, ok
}

// rivalsPause returns the pause of a trial's rival. If the holder still has to ask that peer after a delay,
// the pause begins only after the cut.
func (e *trialRunner) rivalsPause(t trial) scenario.Fault {
	pause := t.rival.pause
	isNeeded := slices.ContainsFunc(e.answeredBy(e.lastAnswered), func(q request) bool {
		return t.cutMovedBy(q.SentAt()) > 0 && q.callee >= 0 && e.sc.Clients[q.callee].Name == pause.On
	})
	if isNeeded {
		from, _ := e.outage(t)
		end := pause.At + pause.For
		pause.At = max(pause.At, from+e.connectTime())
		pause.For = max(0, end-pause.At)
	}
	return pause
}

// partition returns the cuts that isolate the holder. It receives nothing. A peer that asks it is refused at once, because
// it would begin later if it had to wait for that reply.
func (b *baseline) partition(from, until clock.Duration, cutsOffHosts bool) []network.Cut {
	spared := b.reachableHosts
	if cutsOffHosts {
		spared = nil
	}
	out := target.Isolation(&b.sc, b.holder, from, until, spared)
	if b.isOnRequest() && len(b.lateStarters) > 0 { // the holder's user must not turn to the rival when it gives up
		return []network.Cut{out, target.Isolation(&b.sc, users(&b.sc)[0], from, until, nil)}
	}
	if b.alone {
		return []network.Cut{out}
	}
	out.OneWay = true
	in := out
	in.From, in.To, in.Refuse = out.To, out.From, true
	return []network.Cut{out, in}
}

// cutsAroundPausedRival returns the cuts that keep its peers from a rival while it is paused. Their requests would wait
// for it, and take its vote as it wakes.
func (e *trialRunner) cutsAroundPausedRival(pause scenario.Fault) (cuts []network.Cut) {
	pausesPeer := !e.alone && pause.For > 0
	for _, i := range target.Rivals(&e.sc, e.holder) {
		if peer := e.sc.Clients[i].Name; pausesPeer && peer != pause.On {
			cut := network.Cut{From: []string{peer}, To: []string{pause.On}, At: pause.At, For: pause.For}
			cut.OneWay, cut.Refuse = true, true
			cuts = append(cuts, cut)
		}
	}
	return cuts
}

// withDelay adds one delay of a trial. Those before it have moved the calls that it hits.
func (e *trialRunner) withDelay(sc scenario.Scenario, t trial, h holderDelay) (_ scenario.Scenario, ok bool) {
	kinds := map[delayKind]scenario.AimedKind{
		lateReply: scenario.LateReply, pauseInFlight: scenario.PauseBeforeReply, pauseAfterReply: fault.PauseAfterReply,
		pauseBeforeCheck: fault.PauseBeforeCheck, lostRequest: scenario.LostRequest,
	}
	if h.isPause() { // it must still end at the deadline
		h.by += t.totalDelay(func(other holderDelay) bool { return other.skipsWait() && !other.keepsDeadline })
	}
	switch h.kind {
	case lateStart:
		return e.Admit(sc, func(sc *scenario.Scenario) { sc.Clients[e.holder].Start += h.by })
	case pauseAtCut:
		at := h.at + t.workMovedBy() - h.earlier
		return e.WithFaults(sc, scenario.Fault{Kind: fault.Pause, On: sc.Clients[e.holder].Name, At: at, For: h.by})
	}
	for _, call := range h.calls {
		a := call.Aim(kinds[h.kind], h.by)
		if h.isEvery {
			a.Every, a.Nth = true, 0
		} else if event.IsMessage(&call.Call) { // another goroutine may make the same call at that instant
			a.Nth = call.Skip + 1
		}
		a.From += t.totalDelay(func(other holderDelay) bool { return other.movesCut && other.at < call.From && call.From > 0 })
		if moved := t.cutMovedBy(call.SentAt()); moved > 0 {
			sent := call.SentAt() + moved - h.earlier
			a.From = max(a.From, sent-e.connectTime()) // other goroutines may make the same call meanwhile
		}
		at := call.SentAt() + t.totalDelay(func(other holderDelay) bool { return other.at < h.at })
		sc, ok = space.Admit(e.Space, sc, a, at)
		if !ok {
			break
		}
	}
	return sc, ok
}

// fitsTTL reports whether faults at this scale are no longer than those that the space draws for its TTL, if it has one.
func (e *trialRunner) fitsTTL() bool { return !e.settings.HasTTL || e.scale <= e.sc.Lock.TTL }

// A trialResult is a trial with the times at which the holder last worked and a rival began.
type trialResult struct {
	trial
	workTimes
	ran              bool           // the space has the trial, and there was time to run it
	resumed          clock.Duration // when the holder's pause ended
	stayedAfterPause clock.Duration // for how long the holder stayed in its section after the pause
}

func (s trialResult) writes() bool { return s.lastWrite > 0 }

// runTrial runs a trial, and tells the Observer its purpose. A pause of the holder may come after its last check,
// and an outage may be longer than a set TTL allows for. Correct code need withstand neither, so a failure of such a run
// is excused.
func (e *trialRunner) runTrial(purpose string, t trial) (s trialResult) {
	defer e.show(func(o Observer) { o.seeTrial(purpose, s) })
	sc, fitsLength, ok := e.scenarioOfAnyLength(t)
	e.lastRun = nil
	isOfSpace := fitsLength && e.scale <= e.longestScale(e.sc.Lock.TTL)
	switch {
	case !ok || !e.mayRun():
	case !isOfSpace:
		e.lastRun = e.testbed.Probe(sc, rules.MeasuringOutage)
	case t.pause() != nil:
		e.lastRun = e.testbed.Probe(sc, rules.MeasuringPause)
	default:
		e.lastRun = e.try(sc, true)
	}
	if e.lastRun == nil {
		return trialResult{trial: t, workTimes: workTimes{holderBegins: never, rivalEnters: never}}
	}
	from, until := e.outage(t)
	s = trialResult{trial: t, workTimes: e.work.timesIn(e.lastRun.History, e.holder, e.cut(), until), ran: true}
	for _, f := range e.lastRun.History.Scenario.Faults {
		if f.Kind == fault.Pause && f.On == e.sc.Clients[e.holder].Name {
			s.resumed = f.At + f.For
		}
	}
	// An outage that is too long excuses no panic that comes early in it.
	panicCounts := isOfSpace || fitsLength && e.testbed.AimsOutageOf(e.lastRun.PanickedAt()-from)
	if panicCounts && s.blamesCodeFor(e.lastRun.PanickedAt()) {
		e.lastRun = cmp.Or(e.try(sc, true), e.lastRun)
	}
	s.stayedAfterPause = max(0, s.leftAt-s.resumed)
	if e.onlyWindsDown(t, s.resumed, s.leftAt) {
		s.leftAt = 0
	}
	if mayHaveReleased := s.holderExits() < from; mayHaveReleased || e.hasDisplacedHolder(t) {
		s.lastWrite, s.leftAt = 0, 0
	}
	return s
}

// onlyWindsDown reports whether a holder that was paused in a trial leaves its section as soon as after any pause.
func (e *trialRunner) onlyWindsDown(t trial, resumed, leftAt clock.Duration) bool {
	return t.pause() != nil && leftAt <= resumed+e.repeatedAt(resumed, t.pause().windDown)+instant
}

// blamesCodeFor reports whether a panic at some time, or 0, counts although the holder was paused. It does if the holder
// woke before any rival began, and still had a check of its deadline to come.
func (s trialResult) blamesCodeFor(panicAt clock.Duration) bool {
	pause := s.pause()
	return pause != nil && pause.precedesCheck && panicAt > 0 && s.resumed <= panicAt && s.resumed < s.rivalEnters
}

// bisect looks for the time at which a condition turns from false, as it is at low, to true, as it is at high. It tries the
// neighbourhood of each guess first. Holds tests the condition, and may return a time from which on it is true, or never.
func (e *trialRunner) bisect(
	low, high clock.Duration, guesses []clock.Duration, holds func(clock.Duration) (bool, clock.Duration),
) {
	isAgain := false // two tries have named the same time, so that may well be the one
	probe := func(at clock.Duration) {
		if at <= low || at >= high || !e.mayRun() {
			return
		}
		is, from := holds(at)
		if is {
			high = at
			return
		}
		isAgain = from == high
		low, high = at, max(at, min(high, from))
	}
	for _, guess := range guesses {
		for _, near := range []clock.Duration{4 * e.precision(), e.precision() / 2} {
			if isInRange := low < guess+near && guess-near < high; isInRange && high-low > e.precision() {
				probe(guess + near)
				probe(guess - near)
			}
		}
	}
	for high-low > e.precision() && e.mayRun() {
		next := (low + high) / 2
		if isAgain {
			next, isAgain = high-e.precision(), false
		}
		probe(next)
	}
}

// groups returns the requests until the cut point, the latest first. Those that go to several machines at once are one
// group, so a SET on five servers and then a GET on one give two groups.
func (e *trialRunner) groups() (groups [][]request) {
	for _, q := range e.answeredBy(e.lastAnswered) {
		i := slices.IndexFunc(groups, q.joins)
		if i < 0 {
			groups = slices.Insert(groups, 0, []request{q})
		} else {
			groups[i] = append(groups[i], q)
		}
	}
	return groups
}

// lateReply returns the delay of the replies to a group of requests.
func (e *trialRunner) lateReply(group []request) holderDelay {
	answered := group[len(group)-1].answered
	delay := holderDelay{kind: lateReply, at: answered, movesCut: answered < e.lastAnswered}
	for _, q := range group {
		isSame := func(t target.Target) bool { return t.Aim("", 0) == q.Aim("", 0) }
		if !slices.ContainsFunc(delay.calls, isSame) {
			delay.calls = append(delay.calls, q.Target)
		}
	}
	return delay
}

// grantors returns the clients and hosts that have answered the holder.
func (e *trialRunner) grantors() (clients []int) {
	for _, q := range e.answeredBy(e.lastAnswered) {
		isNew := q.callee >= 0 && !slices.Contains(clients, q.callee)
		if isNew && !slices.Contains(e.unreachableVoters, e.sc.Clients[q.callee].Name) {
			clients = append(clients, q.callee)
		}
	}
	return clients
}

// joins reports whether a request has gone out together with a group.
func (q request) joins(group []request) bool {
	return group[0].id.Stack == q.id.Stack && group[0].Name == q.Name && q.SentAt() < group[len(group)-1].answered
}

// scenarioOf returns the scenario of a trial that has run.
func (e *trialRunner) scenarioOf(t trial) scenario.Scenario {
	if sc, _, ok := e.scenarioOfAnyLength(t); ok {
		return sc
	}
	return e.sc
}
