package sqltext

import (
	"regexp"
	"strings"
	"unicode"
)

// This file tidies statements and values for a trace.

// A Dialect is the syntax of a server.
type Dialect struct {
	isMySQL bool

	// quotedOrComment matches strings and quoted names too, because those may contain what begins a comment.
	quotedOrComment *regexp.Regexp
	literal         *regexp.Regexp
}

const mysqlString = `'(\\.|[^'\\])*'|"(\\.|[^"\\])*"`

// These are the dialects. MySQL is also that of MariaDB.
var (
	PostgreSQL = Dialect{
		quotedOrComment: regexp.MustCompile(`(?s)'[^']*'|"[^"]*"|--[^\n]*|/\*.*?\*/`),
		literal:         regexp.MustCompile(`('[^']*')+|\B\$\d+|\b\d+(\.\d+)?\b`),
	}
	MySQL = Dialect{
		isMySQL:         true,
		quotedOrComment: regexp.MustCompile(`(?s)` + mysqlString + "|`[^`]*`" + `|(--[ \t\r]|#)[^\n]*|(?m:--$)|/\*.*?\*/`),
		literal:         regexp.MustCompile(`(` + mysqlString + `)+|\b\d+(\.\d+)?\b`),
	}
)

// executableComment matches the start of a comment whose text MySQL or MariaDB executes.
var executableComment = regexp.MustCompile(`^/\*M?!\d*`)

// oneLine returns a statement without comments and line breaks.
func (d Dialect) oneLine(sql string) string {
	if strings.Contains(sql, "--") || strings.Contains(sql, "/*") || d.isMySQL && strings.Contains(sql, "#") {
		sql = d.quotedOrComment.ReplaceAllStringFunc(sql, func(match string) string {
			if strings.ContainsAny(match[:1], "'\"`") {
				return match
			}
			if start := executableComment.FindString(match); d.isMySQL && start != "" {
				return " " + strings.TrimSuffix(match[len(start):], "*/") + " "
			}
			return " "
		})
	}
	return strings.Trim(strings.Join(strings.Fields(sql), " "), "; ")
}

// shape returns what a statement has in common with the same one with other values.
func (d Dialect) shape(line string) string {
	const longest = 200
	return clip(d.literal.ReplaceAllLiteralString(clip(line, 2*longest), "?"), longest)
}

// Verb returns the first word of a line in upper case, or "" if it has none.
func Verb(line string) string {
	isOther := func(r rune) bool { return !unicode.IsLetter(r) }
	for word := range strings.FieldsFuncSeq(line, isOther) {
		return strings.ToUpper(word)
	}
	return ""
}

// Abridge leaves out the middle of a long text, because the conditions of a statement come after its columns.
func Abridge(text string) string {
	const head, tail = 100, 200
	if len(text) > head+tail {
		text = text[:head] + " … " + text[len(text)-tail:]
	}
	return strings.ToValidUTF8(text, "")
}

// Some joins the first few texts of a batch.
func Some(texts []string) string {
	const shown = 4
	if len(texts) > shown {
		texts = append(texts[:shown:shown], "…")
	}
	return strings.Join(texts, "; ")
}

func clip(text string, longest int) string {
	if len(text) > longest {
		text = text[:longest] + "…"
	}
	return strings.ToValidUTF8(text, "")
}
