package broadcast

import "strings"

// FairnessPrefix begins each message that is a fairness request of redlock.WithTurns, and not a release.
const FairnessPrefix = "waited "

// IsFairnessRequest reports whether a message on a key's channel asks for a turn. Any other message reports a release.
func IsFairnessRequest(message string) bool { return strings.HasPrefix(message, FairnessPrefix) }

// SkipFairnessRequests turns the callback of a Listener, which wants only releases, into that of a subscriber.
func SkipFairnessRequests(released func()) (onMessage func(message string)) {
	return func(message string) {
		if !IsFairnessRequest(message) {
			released()
		}
	}
}
