package wire

import (
	"regexp"
	"strings"
	"unicode"
)

// This file tidies the text of a statement. It does not understand it.

var (
	// quotedOrComment matches strings and quoted names too, because those may contain what begins a comment.
	quotedOrComment = regexp.MustCompile(`(?s)'[^']*'|"[^"]*"|--[^\n]*|/\*.*?\*/`)
	literal         = regexp.MustCompile(`('[^']*')+|\B\$\d+|\b\d+(\.\d+)?\b`)
)

// oneLine returns a statement without comments and line breaks.
var oneLine = remembering(findOneLine)

func findOneLine(sql string) string {
	if strings.Contains(sql, "--") || strings.Contains(sql, "/*") {
		sql = quotedOrComment.ReplaceAllStringFunc(sql, func(match string) string {
			if match[0] == '\'' || match[0] == '"' {
				return match
			}
			return " "
		})
	}
	return strings.Trim(strings.Join(strings.Fields(sql), " "), "; ")
}

// shape returns what a statement has in common with the same one with other values.
var shape = remembering(findShape)

func findShape(line string) string {
	const longest = 200
	return clip(literal.ReplaceAllLiteralString(clip(line, 2*longest), "?"), longest)
}

// verb returns the first word of a statement in upper case, or "" if it has none, as a ping.
func verb(line string) string {
	isOther := func(r rune) bool { return !unicode.IsLetter(r) }
	for word := range strings.FieldsFuncSeq(line, isOther) {
		return strings.ToUpper(word)
	}
	return ""
}

// abridge leaves out the middle of a long text, because the conditions of a statement come after its columns.
func abridge(text string) string {
	const head, tail = 100, 200
	if len(text) > head+tail {
		text = text[:head] + " … " + text[len(text)-tail:]
	}
	return strings.ToValidUTF8(text, "")
}
