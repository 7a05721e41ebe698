// Package terminal makes text safe to print. Names, keys and messages come from users and their files. A control character in
// one could rewrite the screen, and a line such as "::error::" is a command to a CI system.
package terminal

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text escapes control characters as Go does, and breaks up the commands of CI systems. Line breaks and tabs stay, so that a diff
// in the message of an assertion remains readable. JSON keeps its value, and a second call changes nothing.
func Text(s string) string {
	s = escape(s)
	if strings.Contains(s, "::") {
		s = lineCommand.ReplaceAllString(s, `$1\$2`)
	}
	if strings.Contains(s, "##") {
		s = inlineCommand.Replace(s)
	}
	return s
}

// Line is Text for a name or a label, in which line breaks and tabs are escaped too.
func Line(s string) string { return Text(layout.Replace(s)) }

var (
	layout = strings.NewReplacer("\n", `\n`, "\t", `\t`)

	// GitHub Actions takes a line for a command even if it is indented, as in the log of a test.
	lineCommand = regexp.MustCompile(`(?m)^([\t\p{Zs}]*)(::\pL)`)

	// GitHub Actions, Azure Pipelines and TeamCity look for these anywhere in a line.
	inlineCommand = strings.NewReplacer("##[", `#\u0023[`, "##vso[", `#\u0023vso[`, "##teamcity[", `#\u0023teamcity[`)
)

// IsControl reports whether Text escapes a character. That includes those which reverse the direction of the text.
func IsControl(r rune) bool {
	if r < utf8.RuneSelf {
		return unicode.IsControl(r) && r != '\n' && r != '\t'
	}
	return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

func escape(s string) string {
	if utf8.ValidString(s) && !strings.ContainsFunc(s, IsControl) {
		return s
	}
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		isByte := r == utf8.RuneError && size == 1
		switch {
		case r == '\r':
			b.WriteString(`\r`)
		case isByte, IsControl(r) && r < ' ':
			fmt.Fprintf(&b, `\x%02x`, s[0])
		case IsControl(r): // JSON may have these unescaped, and it has no \x
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteRune(r)
		}
		s = s[size:]
	}
	return b.String()
}
