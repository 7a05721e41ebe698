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

// Typo is Hint for a word that may well be meant as it is. It suggests a known word only if the two differ in one letter,
// in the order of two neighbours, or in the unit "_ppm".
func Typo(word string, known []string) string {
	for _, k := range known {
		if distance(word, k) == 1 || isSwapped(word, k) || k == word+"_ppm" {
			return fmt.Sprintf(" (did you mean %q?)", k)
		}
	}
	return ""
}

// isSwapped reports whether a becomes b if two neighbouring letters change places.
func isSwapped(a, b string) bool {
	for i := 1; i < len(a) && len(a) == len(b); i++ {
		if a[:i-1]+a[i:i+1]+a[i-1:i]+a[i+1:] == b {
			return true
		}
	}
	return false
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
