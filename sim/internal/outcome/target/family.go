package target

import "regexp"

// words are those of a name. A UUID is one.
var words = regexp.MustCompile(`(?i:\b[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\b)|[\pL\d]+`)

var digits = regexp.MustCompile(`\d+`)

// Family returns a name without the numbers that tell orders or workers apart: "job-7" is like "job-12", and
// "s3-export" is not like "oauth2-refresh".
func Family(name string) string {
	if !digits.MatchString(name) && len(name) < longWord {
		return name
	}
	return words.ReplaceAllStringFunc(name, func(word string) string {
		if isIdentifier(word) {
			return "*"
		}
		return digits.ReplaceAllLiteralString(word, "*")
	})
}

// longWord is the length from which on a word may be a random token.
const longWord = 16

var (
	hexWord   = regexp.MustCompile(`^(?i:[\da-f-]{6,})$`)
	upperWord = regexp.MustCompile(`^[A-Z\d]+$`)
)

// isIdentifier reports whether a word is a number as a whole, although it has letters.
func isIdentifier(word string) bool {
	runs := len(digits.FindAllStringIndex(word, 2))
	return runs > 0 && hexWord.MatchString(word) || runs > 1 && len(word) >= longWord/2 ||
		len(word) >= longWord && (runs > 0 || upperWord.MatchString(word))
}
