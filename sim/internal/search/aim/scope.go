package aim

import (
	"cmp"
	"slices"

	"driftlock/clock"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// This file says which faults the aimed search may try at a call. The space must allow the fault, and the fault must be fair to
// the code. For example, a pause between the code's last check of its lease and its write breaks every lock. So a request to
// another client gets that pause only if the test has ForCorrectness, and thus claims that its writes are fenced.

// A scope is what the test lets the search try. It never changes.
type scope struct {
	Config
	target.Editor // adds a fault to a scenario, if the space allows that
	settings      space.Settings
}

func newScope(c Config) *scope {
	return &scope{Config: c, Editor: target.NewEditor(c.Space), settings: c.Space.Settings()}
}

// isAfterCheck reports whether a fault is the pause of ForCorrectness.
func (sp *scope) isAfterCheck(kind fault.AimedKind, t *plannedCall) bool {
	return sp.Options.Correctness && kind.Moment == fault.BeforeCall && event.BeginsWork(&t.Call)
}

// fits reports whether a kind of fault may be aimed at a call.
func (sp *scope) fits(kind fault.AimedKind, t *plannedCall) bool {
	switch {
	case !event.IsRequest(&t.Call):
		return kind.Like == fault.Crash
	case t.Trip.IsMail && (kind.Victim == fault.Connection || kind.Victim == fault.Reply): // its reply is hit as a call
		return false
	case kind.Victim == fault.Connection:
		isSilent := func(a scenario.Aimed) bool { return a.Kind == fault.Silence }
		return sp.settings.IsService && event.IsMessage(&t.Call) && !slices.ContainsFunc(t.Scenario.Aimed, isSilent)
	case kind.Victim == fault.Receiver:
		const smallestQuorum = 2
		clients := len(t.Scenario.Clients) - len(t.Scenario.Hosts())
		return sp.settings.IsService && t.Receiver != nil && clients > cmp.Or(sp.settings.Survivors, smallestQuorum)
	case kind.Victim == fault.Write:
		return sp.mayLose(&t.Call)
	case kind.Victim == fault.Session:
		return t.Access.TakesSessionLock && sp.settings.IsService
	case kind.Victim == fault.Statement:
		return t.Trip.MayTimeOut && sp.settings.IsService
	case kind.Victim == fault.Commit:
		return t.commits && rules.IsService(&t.Scenario)
	case kind.Lengths == fault.Tolerated:
		return rules.IsService(&t.Scenario) // only a service also gets delays that its code waits out
	case kind.Victim == fault.Server:
		return rules.IsService(&t.Scenario) // no other space has such errors
	case kind.Moment == fault.BeforeCall:
		return sp.mayPauseBefore(t)
	}
	return true
}

// mayPauseBefore reports whether a pause may come just before a call. Before work, it comes after the code's last check, which
// only ForCorrectness blames. A request to another client is work, and so is one for which a fake writes to a resource. Any
// Redis command may be work too. So outside of a service, a command gets the pause only if it is about a lock, or if the
// space could as well deliver it late.
func (sp *scope) mayPauseBefore(t *plannedCall) bool {
	switch {
	case t.ToPeer, t.Trip.CarriesWrite:
		return sp.Options.Correctness
	case rules.IsService(&t.Scenario), !t.IsCommand(), sp.Options.IsLockKey(t.Key):
		return true // a service is paused before every Redis command, even if its space delays no message
	}
	_, mayBeLate := sp.WithAimed(t.Scenario, &t.Target, fault.LateRequest, t.Scenario.Lock.TTL)
	return mayBeLate
}

// mayLose reports whether a failover is to be aimed at a call.
func (sp *scope) mayLose(c *history.Call) bool {
	hasWritten := c.IsCommand() && c.Trip.Wrote || event.IsOfLock(c.Name) && c.Result == history.Succeeded
	return hasWritten && sp.settings.AllowsAimed(fault.FailoverAfter)
}

// forcedClasses returns the classes of faults that With and Pauses put into every scenario. In the simplest one they hit
// the first client or server at time 0, which may keep it from its work, or from competing with another.
func (sp *scope) forcedClasses() []string {
	isSetting := func(class string) bool { return class == "offset" || class == "delay" } // of clocks and of the network
	forced := slices.DeleteFunc(slices.Clone(sp.settings.Asked), isSetting)
	if sp.settings.ShortestPause > 0 {
		forced = append(forced, fault.Pause)
	}
	return forced
}

// largestStep returns the most by which an aimed step moves a clock.
func (sp *scope) largestStep(sc *scenario.Scenario) clock.Duration {
	return *cmp.Or(sp.settings.Skew, new(target.OutlastingTTLs*sc.Lock.TTL))
}

func (sp *scope) marginTier() tier {
	if sp.Options.MinMargin != nil {
		return requiredMargins
	}
	return margins
}
