package judge

import (
	"fmt"
	"regexp"
	"slices"

	"driftlock/clock"
	"driftlock/internal/model/event"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// A target is a call of a run, at which faults are aimed. With such a fault the run is the same until the call, so the
// fault cannot miss.
type target struct {
	in   scenario.Scenario
	call history.Call
	from clock.Duration // from then on, it is the first call of its client with that name and key
}

// newTarget returns the nth call of a run.
func newTarget(o *Outcome, n int) target {
	t := target{in: o.Scenario, call: o.History.Calls[n]}
	for _, c := range o.History.Calls {
		if c.Client == t.call.Client && c.Name == t.call.Name && c.Key == t.call.Key && c.At < t.call.At {
			t.from = max(t.from, clock.Duration(c.At+t.call.At+1)/2) // halfway, so that shrinking may shift both
		}
	}
	return t
}

// aim returns a fault that strikes the target.
func (t *target) aim(kind scenario.AimedKind, lasts clock.Duration) scenario.Aimed {
	return scenario.Aimed{
		Kind: kind, On: t.in.Clients[t.call.Client].Name, Call: t.call.Name, Key: t.call.Key, From: t.from, For: lasts,
	}
}

// afterCheck adds the pause of ForCorrectness, which comes between the code's last check and its work. It does so
// whatever faults the space has, and leaves time to do the work afterwards.
func (t *target) afterCheck(lasts, ttl clock.Duration) (_ scenario.Scenario, ok bool) {
	pause := t.aim(scenario.PauseBefore, lasts)
	if t.call.Name == scenario.CallSection {
		pause.Kind = scenario.PauseBeforeReply
	}
	sc := t.in
	sc.Aimed = append(slices.Clip(sc.Aimed), pause)
	sc.Until += max(0, clock.Duration(t.call.At)+lasts+ttl-faultsEnd(&sc))
	return sc, sc.Check() == nil
}

// faultsEnd returns the time by which a fault should be over.
func faultsEnd(sc *scenario.Scenario) clock.Duration {
	return clock.Duration(min(sc.CalmFrom(), int64(sc.Until)))
}

// isStrikable reports whether a fault may be aimed at a call. One that only tells the client to send a script in full
// belongs to a handshake, and one that a store can never execute may have failed in one.
func isStrikable(h *history.History, c *history.Call) bool {
	known := (event.IsRequest(c) || event.IsLocal(c.Name)) && !(event.IsToStore(h, c) && c.Result == history.Errored)
	return known && c.At < int64(h.Scenario.Until) && c.Result != history.Postponed && !event.StaysOnMachine(h, c)
}

// A callID is what calls have in common that need to be struck only once.
type callID struct {
	name, script, site string
	key                string // without its numbers
	nth                int    // of the first messages on a connection, whose meaning is not known
}

// maxSends is how many messages of a connection count as distinct.
const maxSends = 8

var numbers = regexp.MustCompile(`[\pL\d-]*\d[\pL\d-]*`)

// keyFamily returns a key without its words that have digits, which tell orders or workers apart.
func keyFamily(key string) string { return numbers.ReplaceAllLiteralString(key, "*") }

func idOf(c *history.Call) callID {
	name := c.Name
	if c.Script != "" { // the first run of a script sends its text, and the others its hash
		name = "EVAL"
	}
	return callID{name, c.Script, c.Site, keyFamily(c.Key), min(c.Nth, maxSends)}
}

func (id callID) String() string {
	if id.site == "" {
		return fmt.Sprintf("%s of %.40q", id.name, id.key)
	}
	return id.name + " at " + id.site
}
