package aim

import (
	"cmp"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file finds targets for a fault that was aimed in another run, perhaps at an earlier version of the code. Say that a
// saved failure pauses c1 before "SET lock:7", and the code now takes its lock with a script. The fault hits nothing, and the
// file would pass with its bug intact. So the fault is tried at the calls that resemble the old one, such as "EVALSHA lock:7".

// A likeness says how much a target resembles the one that a fault was aimed at. The lower is the closer.
type likeness int

const (
	sameKey      likeness = iota // the same command, with a key that has the same NamePattern
	sameFunction                 // the same command, from the same function
	partOfCall                   // a command with the key of a lock's call
	related                      // only the command, the key or the function is the same
	unrelated
)

// A candidate is a call or a call site that a fault could hit.
type candidate struct {
	likeness
	client int
	at     int64
	site   string
	admit  func() (_ scenario.Scenario, ok bool)
	cost   int
}

// Retargeted returns at most so many variants of a run's scenario, each with the wanted fault added at another target. The
// closest targets come first. Those that are merely near count only if the original is gone. All are faults that the
// aimed search could have planned.
func Retargeted(c Config, r *outcome.Outcome, wanted scenario.Aimed, most int) (variants []scenario.Scenario) {
	s := newScope(c)
	var all []candidate
	switch wanted.Kind {
	case fault.Tick:
		wanted.Key = "" // so the clock ticks in every function
		if sc, ok := space.Admit(s.Space, r.Scenario, wanted, wanted.From); ok {
			return []scenario.Scenario{sc}
		}
	case fault.Preempt:
		all = s.callSitesFor(r, wanted)
	default:
		all = s.callsFor(r, wanted)
	}
	for _, c := range closestFirst(all, &r.Scenario, wanted) {
		if len(variants) == most {
			break
		}
		if sc, ok := c.admit(); ok {
			variants = append(variants, sc)
		}
	}
	return variants
}

// closestFirst sorts the candidates by their likeness to the wanted fault, and drops those that can't stand in for its
// target. It alternates among lines and replicas, so that the calls of one loop don't crowd out the others.
func closestFirst(all []candidate, sc *scenario.Scenario, wanted scenario.Aimed) []candidate {
	hosts := sc.Hosts()
	all = slices.DeleteFunc(all, func(c candidate) bool {
		on := sc.Clients[c.client]
		return on.Name != wanted.On && (on.Host || slices.Contains(hosts, wanted.On))
	})
	if slices.ContainsFunc(all, func(c candidate) bool { return c.likeness <= sameFunction }) {
		all = slices.DeleteFunc(all, func(c candidate) bool { return c.likeness > partOfCall })
	}
	due := slices.IndexFunc(all, func(c candidate) bool { return c.at >= int64(wanted.From) })
	if due < 0 {
		due = len(all)
	}
	slices.Reverse(all[:due])
	all = slices.Concat(all[due:], all[:due])
	type source struct {
		client  int
		site    string
		isEarly bool
	}
	turns := map[source]int{}
	for i := range all {
		c := &all[i]
		from := source{c.client, c.site, c.at < int64(wanted.From)}
		c.cost = turns[from] + int(c.likeness)
		if from.isEarly || sc.Clients[c.client].Name != wanted.On {
			c.cost++
		}
		turns[from]++
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return a.cost - b.cost })
	return all
}

func (sp *scope) callsFor(r *outcome.Outcome, wanted scenario.Aimed) (all []candidate) {
	h := r.History
	for n := range h.Calls {
		c := &h.Calls[n]
		client := c.Client
		if wanted.Kind == fault.CrashReceiver && c.ToPeer {
			client = int(h.Event(c.Step).Node) - h.Scenario.PlaceOf(0)
		}
		wasHit := func(s history.Injection) bool {
			return s.Kind == wanted.Kind && s.On == h.Scenario.Clients[client].Name && int64(s.From) == c.At && s.Key == c.Key
		}
		if !target.CanBeHit(h, c) || c.At >= rules.RecoveryFrom(&h.Scenario) || slices.ContainsFunc(h.Injections, wasHit) {
			continue
		}
		all = append(all, candidate{
			likeness: likenessOf(c, wanted), client: client, at: c.At, site: c.Name + c.Site + c.Trip.Callers,
			admit: func() (scenario.Scenario, bool) {
				return sp.admitAt(plannedCallAt(r, n, target.CallID{}, nil, 0), wanted)
			},
		})
	}
	return all
}

func likenessOf(c *history.Call, wanted scenario.Aimed) likeness {
	hasName := strings.TrimSuffix(c.Name, "SHA") == strings.TrimSuffix(wanted.Call, "SHA") // EVAL is like EVALSHA
	hasKey := target.NamePattern(c.Key) == target.NamePattern(wanted.Key)
	hasFunction := wanted.In != "" && c.Trip.Function == wanted.In
	switch {
	case hasName && hasKey:
		return sameKey
	case hasName && hasFunction:
		return sameFunction
	case hasKey && c.IsCommand() && event.IsOfLock(wanted.Call):
		// A fault at a lock's call hits its first message, which is the handshake if the call now has to connect.
		return partOfCall
	case hasName, hasKey, hasFunction:
		return related
	}
	return unrelated
}

// admitAt adds a fault at a call, unless the space lacks it or the code need not withstand it there.
func (sp *scope) admitAt(t *plannedCall, wanted scenario.Aimed) (_ scenario.Scenario, ok bool) {
	kind := fault.Aimed(wanted.Kind)
	if kind.Like == fault.Pause && sp.Options.Correctness && event.BeginsWork(&t.Call) {
		return t.AfterCheck(wanted.For, t.Scenario.Lock.TTL)
	}
	if t.IsSpared(kind) || !sp.fits(kind, t) || t.ToPeer && kind.Victim == fault.Server {
		return t.Scenario, false
	}
	return sp.WithAimed(t.Scenario, &t.Target, kind.Name, wanted.For)
}

// callSitesFor returns the points at which a goroutine could be preempted. The run must come from Lab.Survey, which records
// them.
func (sp *scope) callSitesFor(r *outcome.Outcome, wanted scenario.Aimed) (all []candidate) {
	visits := slices.Clone(r.Notes.Contended)
	slices.SortStableFunc(visits, func(a, b notes.Visit) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Owner, b.Owner)) })
	for _, v := range visits {
		c := candidate{likeness: unrelated, client: v.Client, at: v.At, site: v.Line}
		switch {
		case v.IsIn(wanted.Key):
			c.likeness = sameFunction
		case v.Call == wanted.Call:
			c.likeness = related
		}
		c.admit = func() (scenario.Scenario, bool) {
			return space.Admit(sp.Space, r.Scenario, target.Preemption(&r.Scenario, v), clock.Duration(v.At))
		}
		all = append(all, c)
	}
	return all
}
