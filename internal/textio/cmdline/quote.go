// Package cmdline writes the commands that reports print, so that they work when a user pastes them into a POSIX shell.
package cmdline

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"driftlock/internal/textio/terminal"
)

// Join returns a command line from which a shell reads exactly these words.
func Join(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Quote(word)
	}
	return strings.Join(quoted, " ")
}

// Quote returns word as it is if a shell would not change it, and otherwise in single quotes.
func Quote(word string) string {
	expands := strings.HasPrefix(word, "=") // zsh replaces =ls by the path of ls
	if word != "" && !expands && !strings.ContainsFunc(word, special) {
		return word
	}
	return "'" + withoutControls(strings.ReplaceAll(word, "'", `'\''`)) + "'"
}

// withoutControls lets printf make the control characters of a text in single quotes, because a report does not print them.
func withoutControls(text string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if terminal.IsControl(r) || r == utf8.RuneError {
			for _, c := range []byte(text[:size]) {
				fmt.Fprintf(&b, `'"$(printf '\%03o')"'`, c)
			}
		} else {
			b.WriteRune(r)
		}
		text = text[size:]
	}
	return b.String()
}

// special reports whether a shell may give r a meaning.
func special(r rune) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%"
	return !strings.ContainsRune(plain, r)
}
