package judge

import (
	"driftlock/clock"
	"driftlock/internal/round"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"slices"
	"time"
)

// The aimed search runs the code calmly, notes its distinct calls, and strikes each with each fault in a run of its
// own. Calls that show up only after a fault, such as a retry, are struck in turn.

const (
	maxTargets = 60 // calls that are struck
	maxDepth   = 2  // aimed faults in one run
	pauseTTLs  = 3  // how long a pause or a delay is at first
)

// aimedKinds are in the order in which they are tried. The likeliest causes come first.
var aimedKinds = []scenario.AimedKind{
	scenario.CrashAfter, scenario.PauseBefore, scenario.PauseBeforeReply,
	scenario.LostReply, scenario.LostRequest, scenario.LateRequest,
}

// aimCoverage is what the aimed search has done.
type aimCoverage struct {
	runs, calls, faults int
	ruledOut            []string // kinds of fault that the space does not allow
	leftOut             []string // calls that met none, or not all
}

// An aimer is one aimed search.
type aimer struct {
	*Search
	goOn    func() bool
	queue   []queued
	seen    map[callID][]history.Result
	allowed map[scenario.AimedKind]bool // of those that were wanted
}

type queued struct {
	target
	depth int // aimed faults so far
}

// Aim makes the aimed search, for as long as goOn says. It returns the first failure, or nil.
func (s *Search) Aim(goOn func() bool) *Outcome {
	if !s.code {
		return nil
	}
	a := aimer{Search: s, goOn: goOn, seen: map[callID][]history.Result{}, allowed: map[scenario.AimedKind]bool{}}
	for i, draw := range []func() scenario.Scenario{a.together, a.inTurns} {
		if !goOn() {
			break
		}
		o := s.fitting(draw)
		if s.Coverage.aimed.runs++; o.Failed() && !o.Unfit() {
			return o
		}
		if i == 0 || o.Scenario.Service != nil {
			clear(a.seen) // with rivals that come later, the same fault has other effects
		}
		a.notice(o, 0)
	}
	return a.strikeAll()
}

// together is a calm scenario in which few clients compete from the start.
func (a *aimer) together() scenario.Scenario { return a.calm(1, 2) }

// inTurns is a calm scenario with as many clients as there may be. Where they can start late, each does so after the
// lock of the one before has expired, so that even a rival that asks only once can get it.
func (a *aimer) inTurns() scenario.Scenario {
	sc := a.calm(2, scenario.MaxMachines)
	late := sc.Clone()
	for i := range late.Clients {
		late.Clients[i].Start = sc.Lock.TTL * clock.Duration(i) * 5 / 4
	}
	if sc.Service != nil && late.Check() == nil && a.space.Contains(late, sc) {
		return late
	}
	return sc
}

// notice queues the calls of a run that are new. In a calm run, one with another kind of reply is new too.
func (a *aimer) notice(o *Outcome, depth int) {
	if o.Failed() {
		return
	}
	for i := range o.History.Calls {
		c := &o.History.Calls[i]
		strikable := isRequest(c) || isWork(c) || c.Name == scenario.CallRead
		if !strikable || c.At >= int64(o.Scenario.Until) || c.Result == history.Postponed {
			continue
		}
		id := idOf(c)
		if results, known := a.seen[id]; !known || depth == 0 && !slices.Contains(results, c.Result) {
			a.seen[id] = append(results, c.Result)
			a.queue = append(a.queue, queued{newTarget(o, i), depth})
		}
	}
}

func (a *aimer) strikeAll() *Outcome {
	covered := &a.Coverage.aimed
	struck := map[callID]bool{}
	for n := 0; n < len(a.queue); n++ {
		t, before := a.queue[n], covered.faults
		if n < maxTargets && t.depth < maxDepth {
			if failed := a.strike(t); failed != nil {
				return failed
			}
		}
		id := idOf(&t.call)
		struck[id] = struck[id] || covered.faults > before && a.goOn()
	}
	for id, met := range struck {
		if met {
			covered.calls++
		} else {
			covered.leftOut = append(covered.leftOut, id.String())
		}
	}
	slices.Sort(covered.leftOut)
	covered.leftOut = slices.Compact(covered.leftOut)
	for _, kind := range aimedKinds {
		if allowed, wanted := a.allowed[kind]; wanted && !allowed {
			covered.ruledOut = append(covered.ruledOut, string(kind))
		}
	}
	return nil
}

// strike strikes a call with each fault that fits it.
func (a *aimer) strike(t queued) *Outcome {
	ttl := t.in.Lock.TTL
	if a.rules.Correctness && isWork(&t.call) {
		variant := func(lasts clock.Duration) (scenario.Scenario, bool) { return t.afterCheck(lasts, ttl) }
		if failed := a.tryLengths(t, variant, pauseTTLs*ttl); failed != nil {
			return failed
		}
	}
	for _, kind := range aimedKinds {
		if !a.fits(kind, &t.target) {
			continue
		}
		variant := func(lasts clock.Duration) (scenario.Scenario, bool) {
			sc, ok := a.space.Admit(t.in, t.aim(kind, lasts), clock.Duration(t.call.At))
			a.allowed[kind] = a.allowed[kind] || ok
			return sc, ok
		}
		lasts := pauseTTLs * ttl
		if kind == scenario.CrashAfter || kind == scenario.LostRequest || kind == scenario.LostReply {
			lasts = 0
		}
		if failed := a.tryLengths(t, variant, lasts); failed != nil {
			return failed
		}
	}
	return nil
}

// fits reports whether a kind of fault may be aimed at a call. A pause just before work comes after the code's last
// check, which only ForCorrectness blames. Any Redis command may be such work. So tests of older spaces get a pause
// before one only if it is about a lock, or if their space could as well deliver it late.
func (a *aimer) fits(kind scenario.AimedKind, t *target) bool {
	switch {
	case !isRequest(&t.call):
		return kind == scenario.CrashAfter
	case kind != scenario.PauseBefore || t.in.Service != nil || !t.call.IsCommand() || a.rules.IsLockKey(t.call.Key):
		return true
	}
	_, mayBeLate := a.space.Admit(t.in, t.aim(scenario.LateRequest, t.in.Lock.TTL), clock.Duration(t.call.At))
	return mayBeLate
}

// tryLengths tries a fault. If it lasts, its end is aimed too: a long one alone finds little, because the rivals are
// done when it ends.
func (a *aimer) tryLengths(t queued, variant func(clock.Duration) (scenario.Scenario, bool), long clock.Duration) *Outcome {
	lengths := []clock.Duration{long}
	for i := 0; i < len(lengths) && a.goOn(); i++ {
		sc, ok := variant(lengths[i])
		if !ok {
			break
		}
		o := a.Judge.Judge(sc, Drawn).Final
		a.Coverage.addAimed(o)
		if o.Failed() && !o.Unfit() {
			return o
		}
		if i == 0 && long > 0 {
			lengths = append(lengths, rivalMoments(o, &t.target, long)...)
		}
		a.notice(o, t.depth+1)
	}
	return nil
}

// rivalMoments returns after how long a fault on a call would end just after a rival has got the lock, and just after
// that rival's next two steps of work.
func rivalMoments(o *Outcome, t *target, longest clock.Duration) (lengths []clock.Duration) {
	const most = 3
	calls, rival := o.History.Calls, -1
	for i := 0; i < len(calls) && len(lengths) < most; i++ {
		c := &calls[i]
		done := o.History.Event(c.Step).At
		if c.Client == t.call.Client || done <= t.call.At || c.Result != history.Succeeded {
			continue
		}
		if rival < 0 && takesLock(o, c) {
			rival = c.Client
		} else if c.Client != rival || isRequest(c) {
			continue
		}
		roundTrip := o.Scenario.Network.Request.Delay.Min + o.Scenario.Network.Reply.Delay.Min
		lasts := clock.Duration(done-t.call.At) + 2*roundTrip + clock.Duration(time.Millisecond)
		if lasts = clock.Duration(round.Up(int64(lasts), 4)); lasts < longest && !slices.Contains(lengths, lasts) {
			lengths = append(lengths, lasts)
		}
	}
	return lengths
}

// takesLock reports whether a call that has succeeded gave its client a lock, as far as the history shows.
func takesLock(o *Outcome, c *history.Call) bool {
	if !c.IsCommand() {
		return c.Name != scenario.CallExtend && c.Name != scenario.CallRelease
	}
	sent := o.History.Event(c.Step)
	for _, e := range o.History.All[c.Step:] {
		if e.Client != sent.Client || e.Nth != sent.Nth {
			continue
		}
		if e.Kind == history.Executed && e.Status == redlock.Done && node.Acquires(e.Op) {
			return true
		}
		if e.Kind == history.Answered {
			break
		}
	}
	return false
}
