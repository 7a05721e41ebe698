package sqltext

import (
	"regexp"
	"strings"
)

// A token is a word, a quoted name, a literal, or one character of punctuation.
type token struct {
	text   string // in lower case; "" for a literal
	isName bool   // it is a word or a quoted name
	quoted bool
}

// word returns the text of a token that may be a keyword or punctuation.
func (t token) word() string {
	if t.quoted {
		return ""
	}
	return t.text
}

var dollarQuote = regexp.MustCompile(`^\$(\pL\w*|_\w*)?\$`)

// split returns the tokens of each statement in a text.
func (d Dialect) split(sql string) (statements [][]token) {
	var tokens []token
	for sql += "\n;"; sql != ""; {
		t, length, isToken := d.next(sql)
		sql = sql[length:]
		if isToken && t.word() != ";" {
			tokens = append(tokens, t)
		}
		if len(tokens) > 0 && (t.word() == ";" || sql == "") {
			statements, tokens = append(statements, tokens), nil
		}
	}
	return statements
}

// next reads what a text begins with. Spaces and comments are no tokens.
func (d Dialect) next(sql string) (_ token, length int, isToken bool) {
	switch c := sql[0]; {
	case c <= ' ':
		return token{}, 1, false
	case d.isMySQL && c == '#', strings.HasPrefix(sql, "--") && (!d.isMySQL || sql[2] <= ' '):
		return token{}, through(sql, 1, "\n"), false
	case d.isMySQL && c == '/' && executableComment.MatchString(sql):
		return token{}, len(executableComment.FindString(sql)), false
	case d.isMySQL && strings.HasPrefix(sql, "*/"):
		return token{}, 2, false
	case !d.isMySQL && strings.HasPrefix(sql, "/*"):
		return token{}, nestedCommentLength(sql), false
	case strings.HasPrefix(sql, "/*"):
		return token{}, through(sql, 2, "*/"), false
	case c == '\'':
		return token{}, quotedLength(sql, d.isMySQL), true
	case c == '"' || c == '`': // in MySQL the first is mostly a string, but none stands where a table does
		length = quotedLength(sql, d.isMySQL && c == '"')
		return token{text: strings.ToLower(strings.Trim(sql[:length], sql[:1])), isName: true, quoted: true}, length, true
	case !d.isMySQL && (c == 'E' || c == 'e') && sql[1] == '\'':
		return token{}, 1 + quotedLength(sql[1:], true), true
	case !d.isMySQL && c == '$' && dollarQuote.MatchString(sql):
		quote := dollarQuote.FindString(sql)
		return token{}, through(sql, len(quote), quote), true
	case isOfWord(c):
		for length < len(sql) && isOfWord(sql[length]) {
			length++
		}
		return token{text: strings.ToLower(sql[:length]), isName: true}, length, true
	}
	return token{text: sql[:1]}, 1, true
}

func isOfWord(c byte) bool {
	isLetter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
	isDigit := '0' <= c && c <= '9'
	isBeyondASCII := c >= 0x80
	return isLetter || isDigit || isBeyondASCII || c == '_' || c == '$'
}

// through returns the length of a text up to the end of the first mark after an index, or else its whole length.
func through(sql string, from int, mark string) int {
	if at := strings.Index(sql[from:], mark); at >= 0 {
		return from + at + len(mark)
	}
	return len(sql)
}

// quotedLength returns that of the string or quoted name with which a text begins.
func quotedLength(sql string, hasEscapes bool) int {
	for i := 1; i < len(sql); i++ {
		switch {
		case hasEscapes && sql[i] == '\\', sql[i] == sql[0] && strings.HasPrefix(sql[i+1:], sql[:1]):
			i++
		case sql[i] == sql[0]:
			return i + 1
		}
	}
	return len(sql)
}

// nestedCommentLength returns the length of the comment of PostgreSQL with which a text begins.
func nestedCommentLength(sql string) int {
	for at, depth := 0, 0; at+1 < len(sql); at++ {
		switch sql[at : at+2] {
		case "/*":
			at, depth = at+1, depth+1
		case "*/":
			at, depth = at+1, depth-1
		}
		if depth == 0 {
			return at + 1
		}
	}
	return len(sql)
}
