// Not simulated: the lock in production.

package redlock

// NewDistributedLock ignores the options of its single locks. To inherit them would break running programs: a larger
// drift buffer can make a short TTL an error, and fencing needs further permissions. So it only warns.

import (
	"log/slog"
	"slices"
	"strings"
	"sync"

	"driftlock/internal/lock/simhook"
)

// safetyOptions are the options that can make one lock safer than another. A single lock that has the default was not
// asked to be safer, so a distributed lock may lower a default without a warning.
var safetyOptions = []struct {
	name    string
	isSafer func(single, whole *config) bool
}{
	{"WithClockDriftFactor", func(s, w *config) bool { return s.factor > w.factor && s.factor != DefaultDriftPPB }},
	{"WithClockDriftBuffer", func(s, w *config) bool { return s.buffer > w.buffer && s.buffer != DefaultDriftBuffer }},
	{"WithMinValidity", func(s, w *config) bool { return s.minValidity > w.minValidity }},
	{"WithFencing", func(s, w *config) bool { return s.fencing && !w.fencing }},
	{"WithRunIDCheck", func(s, w *config) bool { return s.runIDs && !w.runIDs }},
}

// warnedOf has each list of options that this process has logged, because a program may build a lock for each request.
var warnedOf sync.Map

// warnIfLessSafe logs the options that make one of singles safer than l. A simulation logs nothing, because it builds
// the lock in each run, and only the first would differ from its replay.
func (l *core) warnIfLessSafe(singles []*Lock) {
	ignored := l.ignoredSafetyOptions(singles)
	_, hasSimulatedClock := l.clock.(simhook.Simulated)
	if ignored == nil || hasSimulatedClock || simhook.InSimulation() {
		return
	}
	_, hasWarned := warnedOf.LoadOrStore(strings.Join(ignored, " "), true)
	if !hasWarned {
		slog.Warn("lock ignores options of NewLock that would make it safer: pass them to NewDistributedLock",
			"options", ignored)
	}
}

// ignoredSafetyOptions lists the options that make one of singles safer than c.
func (c *config) ignoredSafetyOptions(singles []*Lock) (names []string) {
	for _, option := range safetyOptions {
		if slices.ContainsFunc(singles, func(single *Lock) bool { return option.isSafer(&single.config, c) }) {
			names = append(names, option.name)
		}
	}
	return names
}
