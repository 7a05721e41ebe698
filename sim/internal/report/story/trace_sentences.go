package story

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/outcome/timeline"
	"driftlock/sim/scenario"
)

// A formatter writes events as sentences.
type formatter struct {
	h        *history.History
	v        invariants.Verdict
	filter   selection
	timeline *timeline.Timeline
	ownLocks bool                                 // no lock reports to the simulator, so the commands tell what happens
	attempts map[event.Process]int                // since the process called Acquire
	allowed  map[history.Text]allowance           // by owner value
	first    map[int16]int16                      // the first process of each client's latest program
	locks    []string                             // the keys for which a process has called Acquire
	step     int                                  // of the event that take got last
	calls    []history.Call                       // of that event
	byOwner  map[string][]*invariants.KeyLifetime // nil until the first grant
	taken    int                                  // how many of the history's calls belong to events up to that one

	extended history.Event // the last event of that kind
	isRepeat bool          // it only repeats the one before it, as the extend after a refill does if messages take no time
}

// take notes what later sentences need to know. It must get every event, in order.
func (t *formatter) take(step int, e *history.Event) {
	from := t.taken
	for t.taken < len(t.h.Calls) && t.h.Calls[t.taken].Step <= step {
		t.taken++
	}
	t.step, t.calls = step, t.h.Calls[from:t.taken]
	t.noteAllowance(e)
	who := event.ProcessOf(e)
	switch {
	case event.IsRestart(e):
		t.first[e.Client] = who.Number
	case e.Kind == history.Wanted:
		if key := t.h.Text(e.Key); !slices.Contains(t.locks, key) {
			t.locks = append(t.locks, key)
		}
		t.attempts[who] = 0
	case e.Kind == history.Asked && lockop.Acquires(e.Op):
		t.attempts[who]++
	case e.Kind == history.Extended:
		t.isRepeat, t.extended = *e == t.extended, *e
	}
}

// served returns the request of the last event, if a server has executed it. Otherwise it returns nil.
func (t *formatter) served() *timeline.Request {
	if len(t.calls) > 0 {
		if r := t.timeline.Request(&t.calls[0]); r != nil && r.Served.Happened() {
			return r
		}
	}
	return nil
}

// isLock reports whether a Redis key is that of a lock which reports to the simulator.
func (t *formatter) isLock(key string) bool { return slices.Contains(t.locks, key) }

// isDetail reports whether a trace can be understood without an event.
func (t *formatter) isDetail(e *history.Event) bool {
	switch e.Kind {
	case history.Started:
		return e.At == 0 || event.ProcessOf(e).Number != t.first[e.Client]
	case history.Sent:
		return len(t.calls) == 0
	case history.Read, history.Slept, history.Dropped, history.Answered,
		history.Received, history.GaveUp, history.Faulted, history.Healed, history.Holds, history.Over, history.Named,
		history.Accepted:
		return true
	case history.Carried:
		until := int64(t.h.Scenario.Until) // then programs exit, and their connections are torn down
		return event.CarriedMail(t.h.Calls, t.step) != nil || !event.NeverArrives(e) || 0 < until && until <= e.At
	case history.Executed:
		return !t.ownLocks || event.IsCommand(e) && len(t.h.Calls) > 0 // its command has a line
	case history.Ended, history.Released:
		return e.Note == 0
	case history.Asked:
		return e.Op != lockop.OpDelete
	case history.Extended:
		return t.isRepeat
	case history.Promised: // of its renewals, only the last matters
		return !slices.ContainsFunc(t.v.Promises, func(p invariants.Promise) bool {
			return p.Node == event.Voter(&t.h.Scenario, e) && (p.From == e.At || p.Renewed == e.At)
		})
	}
	return false
}

// describe returns the sentence of an event.
func (t *formatter) describe(e history.Event) string {
	switch {
	case len(t.calls) == 0:
		return t.sentence(e)
	case event.IsMessage(&t.calls[0]):
		return t.commands(e, t.calls, false)
	}
	return t.sentence(e) + siteOf(&t.calls[0])
}

func (t *formatter) sentence(e history.Event) string {
	if text := t.lock(e); text != "" {
		return t.client(e) + " " + text
	}
	if e.Kind == history.Executed && t.ownLocks {
		return t.command(e)
	}
	if text := t.message(e); text != "" {
		return text
	}
	return t.rest(e)
}

// client names the client of an event, and its process unless it is the first.
func (t *formatter) client(e history.Event) string {
	if e.Client < 0 {
		return ""
	}
	name := t.h.Scenario.Clients[e.Client].Name
	if n := event.ProcessOf(&e).Number; n > 0 && n != t.first[e.Client] {
		return fmt.Sprintf("%s/%d", name, n+1)
	}
	return name
}

// lifetimesOf yields the key lifetimes of an owner. A search of all key lifetimes for each grant would take quadratic time.
func (t *formatter) lifetimesOf(owner string) iter.Seq[*invariants.KeyLifetime] {
	if t.byOwner == nil {
		t.byOwner = map[string][]*invariants.KeyLifetime{}
		for i := range t.v.KeyLifetimes {
			b := &t.v.KeyLifetimes[i]
			t.byOwner[b.Owner] = append(t.byOwner[b.Owner], b)
		}
	}
	return slices.Values(t.byOwner[owner])
}

// lock returns what a process does with its lock, or "" for any other event.
func (t *formatter) lock(e history.Event) string {
	key, note := fmt.Sprintf("%q", t.h.Text(e.Key)), t.h.Text(e.Note)
	switch e.Kind {
	case history.Wanted:
		return "asks for the lock on " + key
	case history.Granted:
		owner := t.h.Text(e.Owner)
		from := invariants.Keepers(&t.h.Scenario, t.lifetimesOf(owner), owner, t.h.Text(e.Key), e.At)
		if from != "" {
			from = " from " + from
		}
		return fmt.Sprintf("gets the lock on %s%s, valid %s", key, from, t.trust(e))
	case history.Refused:
		tries := ""
		if n := t.attempts[event.ProcessOf(&e)]; n > 1 {
			tries = fmt.Sprintf(" in %d attempts", n)
		}
		return fmt.Sprintf("does not get the lock on %s%s: %s", key, tries, note)
	case history.Extended:
		return fmt.Sprintf("extends its lock on %s, valid %s", key, t.trust(e))
	case history.Unextended:
		return t.withError(e, "cannot extend its lock on "+key)
	case history.Releasing:
		return "releases its lock on " + key
	case history.Released:
		if note != "" {
			return t.withError(e, "gets an error from the release of "+key)
		}
		return ""
	case history.Lost:
		if note == "" {
			return "gives up its lock on " + key
		}
		return t.withError(e, "learns that it lost its lock on "+key)
	case history.Fenced:
		return fmt.Sprintf("has fencing token %d for %s", event.FencingToken(&e), key)
	}
	return ""
}

// withError appends the error of an event to what its client does. The error of a renewal includes that of each server,
// and later errors include it in turn. So unless the filter asks for all, the last clauses are dropped until the sentence fits
// into two lines.
func (t *formatter) withError(e history.Event, does string) string {
	const margin = 18 // the columns of the step and the time
	note := t.h.Text(e.Note)
	if t.filter.All {
		return does + ": " + note
	}
	site := ""
	if len(t.calls) > 0 {
		site = siteOf(&t.calls[0])
	}
	fits := func(sentence string) bool {
		var b strings.Builder
		prose.Para(&b, strings.Repeat(" ", margin), t.client(e)+" "+sentence+site)
		return strings.Count(b.String(), "\n") <= 2
	}
	note = WithoutCall(note, t.h.Text(e.Key))
	for note != "" && !fits(does+": "+note) {
		note = withoutLastClause(note)
	}
	return does + prose.If(note != "", ": "+note)
}

// withoutLastClause cuts an error at its last colon, semicolon or opening parenthesis that is not inside parentheses.
func withoutLastClause(err string) string {
	end, depth := 0, 0
	for i := range len(err) - 1 {
		if pair := err[i : i+2]; depth == 0 && (pair == ": " || pair == "; " || pair == " (") {
			end = i
		}
		switch err[i] {
		case '(':
			depth++
		case ')':
			depth--
		}
	}
	return err[:end]
}

// WithoutCall returns the error of a lock without its beginning, if that only names the call and its key.
func WithoutCall(err, key string) string {
	if call, reason, ok := strings.Cut(err, fmt.Sprintf(" %.64q: ", key)); ok && strings.HasPrefix(call, "redlock: ") {
		return reason
	}
	return err
}

// trust returns how long a holder will trust its lock, by its own clock.
// If the holder was paused after the lock had returned, the text says so.
func (t *formatter) trust(e history.Event) string {
	if event.Deadline(&e) == scenario.Never {
		return "without a deadline"
	}
	text := fmt.Sprintf("for %v of its own clock", event.Validity(&e).Round(time.Microsecond))
	text += t.beyondFormula(&e)
	if event.ReturnedAt(t.h, &e) < e.At {
		text += ": " + t.h.Text(e.Note)
	}
	return text
}

// message returns what happens to a message, or "" for any other event.
func (t *formatter) message(e history.Event) string {
	if e.Client < 0 || e.Node < 0 {
		return ""
	}
	client, server, op := t.client(e), t.h.Scenario.Place(int(e.Node)), lockop.OpName(e.Op)
	if e.Op == lockop.OpCommand {
		op = t.h.Text(e.Note)
	} else if event.BeginsOverwrite(t.h, t.step) {
		op = "overwrite"
	}
	way := ""
	switch {
	case event.IsLost(&e):
		way = ", which gets lost"
	case event.IsRefused(&e):
		way = ", which refuses the connection"
	}
	switch e.Kind {
	case history.Sent:
		return fmt.Sprintf("%s sends %s to %s%s", client, op, server, way)
	case history.Carried, history.Requested:
		return fmt.Sprintf("%s sends %s to %s%s", client, t.h.Text(e.Note), server, way)
	case history.Accepted:
		return fmt.Sprintf("%s accepts a connection from %s", client, server)
	case history.Looked, history.Used:
		return t.use(server, e) + ", for " + client
	case history.Executed:
		return fmt.Sprintf("%s executes %s for %s: %s", server, op, client, outcome(e.Status))
	case history.Dropped:
		return fmt.Sprintf("%s is down and drops a message from %s", server, client)
	case history.Answered:
		if e.Note != 0 { // a push
			return fmt.Sprintf("%s sends %s to %s%s", server, t.h.Text(e.Note), client, way)
		}
		return fmt.Sprintf("%s sends its answer to %s%s", server, client, way)
	case history.Received:
		if e.Op == lockop.OpCommand {
			return fmt.Sprintf("%s gets an answer from %s", client, server)
		}
		return fmt.Sprintf("%s hears from %s: %s", client, server, outcome(e.Status))
	case history.GaveUp:
		return fmt.Sprintf("%s gives up waiting for %s", client, server)
	case history.Wrote:
		return fmt.Sprintf("%s writes to %s%s", client, server, way)
	case history.Stored:
		if e.Status == redlock.Done {
			return fmt.Sprintf("%s accepts the write of %s", server, client)
		}
		return fmt.Sprintf("%s refuses the write of %s: it has seen a higher fencing token than %d",
			server, client, event.FencingToken(&e))
	}
	return ""
}

// command returns what a client's command did to a key.
func (t *formatter) command(e history.Event) string {
	did := map[lockop.Effect]string{lockop.Sets: "sets", lockop.ChangesTTL: "changes the TTL of", lockop.Deletes: "deletes"}[lockop.EffectOf(e.Op, true)]
	if event.BeginsOverwrite(t.h, t.step) {
		did = "overwrites"
	}
	text := fmt.Sprintf("%s %s %q on %s", t.client(e), did, t.h.Text(e.Key), t.h.Scenario.Place(int(e.Node)))
	if e.Status != redlock.Done {
		text += ", but " + outcome(e.Status)
	}
	return text
}

func outcome(s redlock.Status) string {
	switch s {
	case redlock.Done:
		return "done"
	case redlock.Gone:
		return "the key is gone"
	case redlock.Others:
		return "another client has the key"
	case redlock.Ours:
		return "done already"
	}
	return "failed"
}

// use returns the sentence of a read or a write of a resource.
func (t *formatter) use(who string, e history.Event) string {
	resource, does, refused := t.h.Text(event.Resource(&e)), "reads", "may not read"
	if e.Kind == history.Used {
		does, refused = "writes to", "is refused by"
	}
	if e.Status == redlock.Done {
		return fmt.Sprintf("%s %s %s", who, does, resource)
	}
	return fmt.Sprintf("%s %s %s, which has seen a higher fencing token than %d",
		who, refused, resource, event.FencingToken(&e))
}

// actor returns the client of an event, or else its server.
func (t *formatter) actor(e history.Event) string {
	if e.Client < 0 && e.Node >= 0 {
		return t.h.Scenario.Place(int(e.Node))
	}
	return t.client(e)
}

// rest returns the sentence of any other event.
func (t *formatter) rest(e history.Event) string {
	who, note := t.actor(e), t.h.Text(e.Note)
	switch e.Kind {
	case history.Looked, history.Used:
		return t.use(who, e)
	case history.Unmet:
		return fmt.Sprintf("%q does not hold: %s", t.h.Text(e.Key), note)
	case history.Killed:
		return who + " has not returned, and is killed"
	case history.Started:
		if event.IsRestart(&e) {
			return who + " starts again"
		}
		return who + " starts"
	case history.Ended:
		if note != "" {
			return who + " ends: " + note
		}
		return who + " ends"
	case history.Read:
		return fmt.Sprintf("%s reads its clock: %v", who, clock.Duration(e.Local))
	case history.Slept:
		return fmt.Sprintf("%s sleeps for %v", who, clock.Duration(event.Sleep(&e)))
	case history.Asked:
		return fmt.Sprintf("%s asks all servers: %s %q", who, lockop.OpName(e.Op), t.h.Text(e.Key))
	case history.Noted:
		return who + " logs: " + note
	case history.Failed:
		return who + " FAILS: " + note
	case history.Due:
		return fmt.Sprintf("the job %q is due on %s", t.h.Text(e.Key), who)
	case history.Ran:
		return fmt.Sprintf("%s runs the job %q", who, t.h.Text(e.Key))
	case history.Named:
		return fmt.Sprintf("keys that match %q are locks", t.h.Text(e.Key))
	case history.Writing:
		return who + " begins to write to " + note
	case history.Entered:
		if limit := event.SectionLimit(t.h, &e); limit > 1 {
			return fmt.Sprintf("%s enters the critical section %q, which allows %d holders", who, t.h.Text(e.Key), limit)
		}
		return fmt.Sprintf("%s enters the critical section %q", who, t.h.Text(e.Key))
	case history.Left:
		return fmt.Sprintf("%s leaves the critical section %q", who, t.h.Text(e.Key))
	case history.Promised:
		voter := t.h.Scenario.Place(event.Voter(&t.h.Scenario, &e))
		if event.PromisedFor(&e) == 0 {
			return fmt.Sprintf("%s is free to back anybody for %q", voter, t.h.Text(e.Key))
		}
		return fmt.Sprintf("%s promises %q to %s for %v", voter, t.h.Text(e.Key), cmp.Or(t.h.Text(e.Owner), "nobody"), event.PromisedFor(&e))
	case history.Over:
		return "the run ends"
	case history.Faulted:
		return fmt.Sprintf("%s: a fault begins (%s)", who, event.Fault(&t.h.Scenario, &e).Kind)
	case history.Healed:
		return fmt.Sprintf("%s: the fault is over (%s)", who, event.Fault(&t.h.Scenario, &e).Kind)
	case history.Holds:
		return fmt.Sprintf("%s still has the key %q", who, t.h.Text(e.Key))
	case history.Released:
		return who + " has released its lock"
	}
	return fmt.Sprintf("%s: %v %s", who, e.Kind, note)
}
