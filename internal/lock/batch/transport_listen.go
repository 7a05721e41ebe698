package batch

import (
	"driftlock/internal/lock/broadcast"
	"driftlock/internal/lock/store"
)

// A subscriber is a Listener whose subscription takes time to begin, and may break. Its Listen does not report a
// confirmation as a release: behind a wrapper, that would use up an attempt of the retry policy and skip its backoff.
type subscriber interface {
	// listen is Listen, but also calls subscribed each time that the subscription has begun to work. It passes on the
	// text of each message, and so reports pleas too.
	Subscribe(key string, heard func(message string), subscribed func()) (stop func())
}

// listenOf returns the function by which a node or transport reports releases; nil if it has none.
func ListenOf(source any) func(key string, heard func(message string), subscribed func()) (stop func()) {
	switch l := source.(type) {
	case subscriber:
		return l.Subscribe
	case broadcast.PleaListener:
		return func(key string, heard func(string), _ func()) func() { return l.ListenWithPleas(key, heard) }
	case store.Listener:
		return func(key string, heard func(string), _ func()) func() { return l.Listen(key, func() { heard("") }) }
	}
	return nil
}
