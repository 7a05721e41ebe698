package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The simulator can't check a lock that it doesn't know. If a test is inconclusive for that reason, this file suggests the
// line that would tell it. For code that has set "lock:1" to "lock:9" with SET NX and a TTL, that is:
//
//	simtest.LockKeys("lock:*")

// suggestion returns the line that would tell the simulator about the code's lock.
func (e *Evidence) suggestion() string {
	const markWork = "mark the work that the lock protects:\n\n\tdefer p.Critical(\"work\")()\n"
	switch callsOnlyFakes := e.Traffic.FakeCalls > 0 && e.Traffic.UsedRedis == 0; {
	case callsOnlyFakes:
		return "Call Read where the fake reads, or " + markWork
	case e.LocksElsewhere():
		return "Call Read before each write, or " + markWork
	case len(e.Locks.Candidates) == 0:
		return "The code set no key with SET NX and a TTL. " +
			"Take p.Lock(), name the lock with the option simtest.LockKeys, or " + markWork
	}
	return fmt.Sprintf("The code set these keys with SET NX and a TTL. Pass those that are locks as an option:\n\n"+
		"\tsimtest.LockKeys(%s)\n\nOr %s", strings.Join(quotedPatterns(e.Locks.Candidates), ", "), markWork)
}

// quotedPatterns returns the arguments of LockKeys for some keys.
func quotedPatterns(keys map[string]bool) []string {
	const (
		mostNamedKeys = 3 // more keys probably end with an ID, which * replaces
		mostPatterns  = 5 // so that the call fits on a line
	)
	var patterns []string
	for key := range keys {
		if separator := strings.LastIndexAny(key, ":/-_"); separator > 0 && len(keys) > mostNamedKeys {
			key = key[:separator+1] + "*"
		}
		patterns = append(patterns, strconv.Quote(key))
	}
	slices.Sort(patterns)
	patterns = slices.Compact(patterns)
	return patterns[:min(len(patterns), mostPatterns)]
}

// trimCandidates keeps so many keys as it takes to suggest LockKeys.
func (e *locks) trimCandidates() {
	const mostKeys = 100 // names may be drawn, and the record of a shard stores them
	if len(e.Candidates) > mostKeys {
		for _, key := range slices.Sorted(maps.Keys(e.Candidates))[mostKeys:] {
			delete(e.Candidates, key)
		}
	}
}
