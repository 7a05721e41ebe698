package endpoint

import (
	"fmt"
	"unicode/utf8"

	"driftlock/sim/internal/history/event"
)

// A node stores only strings. For a key of another type, the protocol stores a placeholder there.

// Placeholder returns the nth placeholder, for a key of a type such as "list".
func Placeholder(keyType string, n int) string {
	return fmt.Sprintf(event.PlaceholderPrefix+"%s %d›", keyType, n)
}

// Content describes a stored value for a report.
func Content(value string) string {
	var keyType string
	if _, err := fmt.Sscanf(value, event.PlaceholderPrefix+"%s", &keyType); err == nil {
		return "is a " + keyType
	}
	return "= " + Quote(value, LongestValue)
}

// LongestValue is how many characters of a value a history keeps. A page shows them all, and a report the part that matters.
const LongestValue = 1000

// Quote quotes at most so many characters of a text, and marks it if there are more.
func Quote(text string, most int) string {
	quoted := fmt.Sprintf("%.*q", most, text)
	if len(text) > most*utf8.UTFMax || utf8.RuneCountInString(text) > most {
		quoted += "…"
	}
	return quoted
}
