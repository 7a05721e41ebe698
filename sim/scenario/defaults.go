package scenario

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"time"

	"driftlock/clock"
)

// These are the defaults of package redlock, and the read timeout of go-redis. They are copies
// because they are part of the format: a file must keep its meaning if the lock's defaults change.
const (
	defaultFactor     = "0.01"
	defaultBuffer     = clock.Duration(2 * time.Millisecond)
	defaultGiveUp     = clock.Duration(5 * time.Second)
	defaultMinBackoff = clock.Duration(10 * time.Millisecond)
	defaultMaxBackoff = clock.Duration(250 * time.Millisecond)
)

func defaultNodeTimeout(ttl clock.Duration) clock.Duration {
	return min(max(ttl/20, clock.Duration(10*time.Millisecond)), clock.Duration(500*time.Millisecond))
}

// fillDefaults sets the lock settings that text, from which s was decoded, leaves out. AppendJSON
// leaves none of them out of a valid scenario, so what it prints always reads back the same.
func (s *Scenario) fillDefaults(text []byte) error {
	var given struct {
		Lock struct {
			TTL, Factor, Buffer, NodeTimeout, GiveUp *jsontext.Value
			Retry                                    struct{ Min, Max *jsontext.Value }
		}
		Network jsontext.Value
	}
	switch err := json.Unmarshal(text, &given, files.Options()); {
	case err != nil:
		return err
	case given.Lock.TTL == nil:
		return errors.New(`lock.ttl: missing: the TTL has no default; write one such as "10s"`)
	case given.Network == nil:
		return errors.New(`network: missing: how long messages take, such as {"request": {"delay": {"min": "1ms"}}}`)
	}
	l := &s.Lock
	if given.Lock.Factor == nil {
		l.Factor = defaultFactor
	}
	if given.Lock.Buffer == nil {
		l.Buffer = defaultBuffer
	}
	if given.Lock.NodeTimeout == nil && !l.DefaultTimeouts {
		l.NodeTimeout = defaultNodeTimeout(l.TTL)
	}
	if given.Lock.GiveUp == nil {
		l.GiveUp = defaultGiveUp
	}
	// {"tries": 3} is how a retry without backoff is printed.
	withoutBackoff := l.Retry.Tries > 0 && l.Retry.Min == 0
	if given.Lock.Retry.Max == nil && !withoutBackoff && !l.Retry.Default {
		if given.Lock.Retry.Min == nil {
			l.Retry.Min = defaultMinBackoff
		}
		l.Retry.Max = max(l.Retry.Min, defaultMaxBackoff)
	}
	return nil
}
