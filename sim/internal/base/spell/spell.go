// Package spell suggests the right word for a misspelt one.
package spell

import (
	"fmt"
	"slices"
	"strings"
)

// Hint returns a text such as ` (did you mean "quorum"?)`, with the known word that is most
// similar to word or the only one that begins with it. It returns "" if there is none.
func Hint(word string, known []string) string {
	best, near := "", min(len(word)/3+2, len(word)/2+1) // at most half of the letters differ
	for _, k := range known {
		if d := distance(strings.ToLower(word), strings.ToLower(k)); d < near {
			best, near = k, d
		}
	}
	if best == "" && len(word) > 2 {
		begins := func(k string) bool { return strings.HasPrefix(k, word) }
		if i := slices.IndexFunc(known, begins); i >= 0 && !slices.ContainsFunc(known[i+1:], begins) {
			best = known[i]
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", best)
}

// distance returns how many letters must be inserted, removed or changed to turn a into b.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		before := row[0] // the value above and to the left
		row[0] = i + 1
		for j := range len(b) {
			cost := before
			if a[i] != b[j] {
				cost++
			}
			before = row[j+1]
			row[j+1] = min(row[j+1]+1, row[j]+1, cost)
		}
	}
	return row[len(b)]
}
