package judge

import (
	"fmt"
	"time"

	"driftlock/internal/harness/target"
	"driftlock/internal/model/event"
	"driftlock/internal/model/rules"
	"driftlock/redlock"
	"driftlock/sim/history"
	"driftlock/sim/node"
)

// foreignDelete finds an unlock that does not compare the value: a client sets a key if it is free, does marked work, and deletes
// the key when another client has it. A test with simtest.LockKeys has an invariant for that.
func (j *Judge) foreignDelete(o *Outcome) []finding {
	type tenure struct {
		client int16
		key    history.Text
	}
	h := o.History
	work, lastSet := map[tenure]string{}, map[int16][]history.Text{}
	for i := range h.All {
		switch e := &h.All[i]; {
		case e.Client < 0:
		case e.Kind == history.Entered || e.Kind == history.Used:
			for _, key := range lastSet[e.Client] {
				work[tenure{e.Client, key}] = event.WorkName(h, e)
			}
			delete(lastSet, e.Client)
		case e.Kind != history.Executed || e.Status != redlock.Done:
		case e.Op == redlock.OpAcquire:
			lastSet[e.Client] = append(lastSet[e.Client], e.Key)
		case e.Op == node.OpDelete && work[tenure{e.Client, e.Key}] != "" && !event.BeginsOverwrite(h, i):
			return []finding{foreignDeleteAt(h, e, work[tenure{e.Client, e.Key}])}
		}
	}
	return nil
}

func foreignDeleteAt(h *history.History, e *history.Event, work string) finding {
	line := ""
	for _, c := range h.Calls {
		if c.IsCommand() && event.MessageOf(&h.All[c.Step-1]) == event.MessageOf(e) {
			line = c.Site
		}
	}
	text := fmt.Sprintf("%s has deleted the key %q%s at %v, when it had the value of another client. The work %q rests on that key",
		h.Scenario.Clients[e.Client].Name, h.Text(e.Key), clauseIf(line != "", " ("+line+")"), time.Duration(e.At), work)
	const cure = "store a random value in the key, and compare and delete it in one script"
	return finding{name: rules.ForeignDelete, about: target.Family(work), text: text, cure: cure, at: e.At}
}
