package story

import (
	"fmt"
	"slices"
	"sort"

	"driftlock/sim/internal/base/prose"
	"driftlock/sim/internal/history"
)

// logs has the lines that the clients' code has logged, and that a trace has not passed yet.
type logs struct {
	h    *history.History
	f    selection
	next int
	last map[int]string // of each client
}

// add adds the lines that precede a step to those that are to come.
func (l *logs) add(pending []Line, step int) []Line {
	for _, line := range l.before(step) {
		pending = insert(pending, line)
	}
	return pending
}

// insert adds a line to those that are to come, after the others of its instant. A violation stays the last.
func insert(pending []Line, line Line) []Line {
	i := sort.Search(len(pending), func(i int) bool { return !pending[i].precedes(line.At) })
	return slices.Insert(pending, i, line)
}

// before returns the lines that precede a step and that the filter selects. One that only repeats its client's last
// line is a detail.
func (l *logs) before(step int) (lines []Line) {
	for ; l.next < len(l.h.Logs) && l.h.Logs[l.next].After < step; l.next++ {
		log := l.h.Logs[l.next]
		if !l.f.includes(log.At) || !l.f.includesStep(log.After) {
			continue
		}
		if l.next == 0 && l.h.LogsLost > 0 {
			lines = append(lines, Line{At: log.At, Text: fmt.Sprintf("(%d earlier log lines were dropped)", l.h.LogsLost)})
		}
		last, seen := l.last[log.Client]
		l.last[log.Client] = log.Text
		repeats := seen && last == log.Text && !l.f.unfolded
		if !repeats || l.f.All {
			name := l.h.Scenario.Clients[log.Client].Name
			text := prose.Clean(name + " logs: " + log.Text)
			lines = append(lines, Line{At: log.At, Text: text, Detail: repeats, Logger: name, after: log.After})
		}
	}
	return lines
}
