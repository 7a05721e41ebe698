package broadcast

import "strings"

// PleaPrefix begins each message that is a plea of redlock.WithTurns, and not a release.
const PleaPrefix = "waited "

// IsPlea reports whether a message on a key's channel is meant as a plea. Any other message reports a release.
func IsPlea(message string) bool { return strings.HasPrefix(message, PleaPrefix) }

// SkipPleas turns the callback of a Listener, which wants only releases, into that of a subscriber.
func SkipPleas(released func()) (heard func(message string)) {
	return func(message string) {
		if !IsPlea(message) {
			released()
		}
	}
}
