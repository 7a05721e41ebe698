package endpoint

import "fmt"

// A node stores only strings. For a key of another type, the protocol stores a placeholder there.

// Placeholder returns the nth placeholder, for a key of a type such as "list".
func Placeholder(keyType string, n int) string {
	return fmt.Sprintf("‹simulated %s %d›", keyType, n)
}

// Content describes a stored value for a report.
func Content(value string) string {
	var keyType string
	if _, err := fmt.Sscanf(value, "‹simulated %s", &keyType); err == nil {
		return "is a " + keyType
	}
	return fmt.Sprintf("= %.40q", value)
}
