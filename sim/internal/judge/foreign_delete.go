package judge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"driftlock/redlock"
	"driftlock/sim/internal/base/lockop"
	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
)

// A plain DEL releases a lock even if it has meanwhile passed to another client. A test with simtest.LockKeys has an
// invariant for that. This file finds the bug in other tests, and reports it as foreign-delete:
//
//	0s  c1 sends SET lock:wallet 1 EX 5 NX, and does the marked work "balance"
//	2s  c1 is paused just before its DEL, so the key expires at 5s
//	6s  c2 sets the key. Then c1 goes on, and its DEL deletes c2's key
//
// Not every key that is set with NX is a lock, and deleting another client's cache entry does no harm. So a key counts
// only if, in the runs without faults, clients have held it each time that they did the work.

// leaseKeys maps each name pattern of marked work to the patterns of the keys that may protect it. Those are the keys
// that a client has held at every mark of that work in runs without faults, so a list only gets shorter.
type leaseKeys map[string][]string

// foreignDelete returns a finding if a client sets a key that is free, does marked work, and then deletes the key when it
// has another client's value.
func (j Judge) foreignDelete(o *outcome.Outcome) []outcome.Finding {
	h := o.History
	held := map[int16]map[history.Text]string{} // by client: the keys that it has set and not deleted, each with its work
	isFaultFree := o.HasOnlyAimedFaults() && len(h.Injections) == 0
	var deletes []*history.Event
	var works []string
	for i := range h.All {
		switch e := &h.All[i]; {
		case e.Client < 0:
		case e.Kind == history.Entered || e.Kind == history.Used:
			var keys []string
			for key, work := range held[e.Client] { // Deterministic: only the set of the keys is used
				held[e.Client][key] = cmp.Or(work, event.WorkName(h, e))
				keys = append(keys, target.NamePattern(h.Text(key)))
			}
			if isFaultFree {
				j.narrowLeaseKeys(target.NamePattern(event.WorkName(h, e)), keys)
			}
		case e.Kind != history.Executed:
		case e.Op == redlock.OpAcquire && e.Status == redlock.Done:
			if held[e.Client] == nil {
				held[e.Client] = map[history.Text]string{}
			}
			held[e.Client][e.Key] = ""
		case (e.Op == lockop.OpDelete || e.Op == redlock.OpRelease) && !event.BeginsOverwrite(h, i):
			if work := held[e.Client][e.Key]; work != "" && e.Op == lockop.OpDelete && e.Status == redlock.Done {
				deletes, works = append(deletes, e), append(works, work)
			}
			delete(held[e.Client], e.Key)
		}
	}
	for i, e := range deletes {
		if keys, isKnown := j.leaseKeys[target.NamePattern(works[i])]; !isKnown || slices.Contains(keys, target.NamePattern(h.Text(e.Key))) {
			return []outcome.Finding{foreignDeleteAt(h, e, works[i])}
		}
	}
	return nil
}

// narrowLeaseKeys removes from the work's list each key that a client did not hold at this mark. If the work is also done
// without a key, that key doesn't protect it.
func (j Judge) narrowLeaseKeys(work string, keys []string) {
	if known, isKnown := j.leaseKeys[work]; isKnown {
		keys = slices.DeleteFunc(keys, func(key string) bool { return !slices.Contains(known, key) })
	}
	j.leaseKeys[work] = keys
}

func foreignDeleteAt(h *history.History, e *history.Event, work string) outcome.Finding {
	line := ""
	for _, c := range h.Calls {
		if c.IsCommand() && event.MessageOf(&h.All[c.Step-1]) == event.MessageOf(e) {
			line = c.Site
		}
	}
	text := fmt.Sprintf("%s has deleted the key %q%s at %v, when it had the value of another client. The work %q rests on that key",
		h.Scenario.Clients[e.Client].Name, h.Text(e.Key), prose.If(line != "", " ("+line+")"), time.Duration(e.At), work)
	const advice = "store a random value in the key, and compare and delete it in one script"
	return outcome.Finding{Name: rules.ForeignDelete, About: target.NamePattern(work), Text: text, Advice: advice, At: e.At}
}
