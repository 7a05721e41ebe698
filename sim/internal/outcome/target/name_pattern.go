package target

import "regexp"

// words are those of a name. A UUID is one.
var words = regexp.MustCompile(`(?i:\b[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\b)|[\pL\d]+`)

var digits = regexp.MustCompile(`\d+`)

// NamePattern returns a name without the numbers that tell orders or workers apart: "job-7" is like "job-12", and
// "s3-export" is not like "oauth2-refresh".
func NamePattern(name string) string {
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
	switch runsOfDigits := len(digits.FindAllStringIndex(word, 2)); {
	case runsOfDigits == 0: // a long word in lower case is more likely a name
		return len(word) >= longWord && upperWord.MatchString(word)
	case hexWord.MatchString(word): // as in "3fa9c1"
		return true
	case runsOfDigits == 1: // a short one is more likely a name with a number, such as "worker12"
		return len(word) >= longWord
	default: // as in "x7kq2mzp"
		return len(word) >= longWord/2
	}
}
