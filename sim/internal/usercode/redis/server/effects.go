package server

import (
	"strings"
	"time"

	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/endpoint"
	"driftlock/sim/internal/usercode/redis/keyspace"
)

// An effectLog gathers what one command of a client does to keys, with all commands of its script or transaction.
// It is nil in a run that is not reported, and its methods then do nothing.
type effectLog struct {
	keys      *keyspace.Keyspace
	conn      endpoint.Inspected
	ranScript bool
	command   string // the innermost one that runs

	before   map[keyspace.Key]keyspace.Entry
	written  []keyspace.Key        // in the order of their first writes
	isEdited map[keyspace.Key]bool // for each of those: a write has changed more than its TTL
}

func (s *session) newEffectLog() *effectLog {
	conn, ok := s.conn.(endpoint.Inspected)
	if !ok || !conn.WantsEffects() {
		return nil
	}
	return &effectLog{
		keys: s.srv.keys, conn: conn, before: map[keyspace.Key]keyspace.Entry{}, isEdited: map[keyspace.Key]bool{},
	}
}

func (l *effectLog) noteCommand(name string) {
	if l != nil {
		l.command = name
	}
}

func (l *effectLog) noteScript() {
	if l != nil {
		l.ranScript = true
	}
}

// noteLookup remembers a key as it was before its first write.
func (l *effectLog) noteLookup(key keyspace.Key) {
	if l == nil {
		return
	}
	_, isSeen := l.before[key]
	_, isWritten := l.isEdited[key]
	if !isSeen && !isWritten {
		l.before[key] = l.keys.Glance(key)
	}
}

func (l *effectLog) noteWrite(key keyspace.Key) {
	if l == nil {
		return
	}
	wasEdited, isListed := l.isEdited[key]
	if !isListed {
		l.written = append(l.written, key)
	}
	setsOnlyTTL := l.command == "persist" || strings.HasPrefix(strings.TrimPrefix(l.command, "p"), "expire")
	l.isEdited[key] = wasEdited || !setsOnlyTTL
}

// report tells the connection of the effect.
func (l *effectLog) report() {
	if l == nil {
		return
	}
	effect := callinfo.Effect{RanScript: l.ranScript}
	for _, key := range l.written {
		after := l.keys.Glance(key)
		change := callinfo.KeyChange{Key: key.Name, Verb: l.verbOf(key, after)}
		if after.Expires != keyspace.Never {
			const longest = 200 * 365 * 24 * 3600 * 1000 // a Duration holds so many milliseconds
			change.TTL = time.Duration(min(max(after.Expires-l.keys.Now(), 1), longest)) * time.Millisecond
		}
		if change.Verb != "" {
			effect.Keys = append(effect.Keys, change)
		}
	}
	l.conn.HadEffect(effect)
}

// verbOf returns "" if the writes have left a key as it was.
func (l *effectLog) verbOf(key keyspace.Key, after keyspace.Entry) callinfo.Verb {
	before, isString := l.before[key], after.Type == keyspace.String
	switch {
	case !before.Exists() && !after.Exists():
		return ""
	case !before.Exists():
		return callinfo.Set
	case !after.Exists():
		return callinfo.Deleted
	case isString && before.Value != after.Value:
		return callinfo.Overwrote
	case !isString && l.isEdited[key]:
		return callinfo.Edited
	case after.Expires > before.Expires:
		return callinfo.Extended
	case after.Expires < before.Expires:
		return callinfo.Shortened
	}
	return ""
}
