// Package sqltext keeps text in its place: names and fragments in SQL statements, and passwords
// out of the errors of drivers.
package sqltext

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"driftlock/redlock/dialect"
)

// Quote quotes a name that dialect.CheckName has accepted. The result names the same table or
// column as the bare name, but is never taken for a keyword such as "user" or "lock".
func Quote(d dialect.Dialect, name string) string {
	mark := "`" // SQLite would read an unknown name in double quotes as a string
	if d == dialect.PostgreSQL {
		mark, name = `"`, strings.ToLower(name)
	}
	return mark + strings.ReplaceAll(name, ".", mark+"."+mark) + mark
}

// ErrAutocommit is the reason to refuse a MySQL connection that does not commit each statement.
var ErrAutocommit = errors.New("autocommit is off, so writes would never be committed: " +
	"add autocommit=1 to the data source name")

const (
	plainQuotes   = `'[^']*'|"[^"]*"`
	escapedString = `'(?:[^'\\]|\\.)*'`
	backquotes    = "`[^`]*`"
	mysqlOthers   = backquotes + `|(?:#|--[ \t\r])[^\n]*`
)

// lexers find quoted text, comments, and outside of those the database's own placeholders and what ends a
// statement. MySQL counts its placeholders itself. It has two lexers,
// because sql_mode decides whether a backslash escapes a quote.
var lexers = map[dialect.Dialect][]*regexp.Regexp{
	dialect.PostgreSQL: {lexer(`\b[eE]`+escapedString, plainQuotes, `\$\$.*?\$\$`, `--[^\r\n]*`, `\B\$\d+`)},
	dialect.SQLite:     {lexer(plainQuotes, backquotes, `\[[^\]]*\]`, `--[^\n]*`, `\?\d*|\B[:@$]\w+`)},
	dialect.MySQL:      {lexer(escapedString, `"(?:[^"\\]|\\.)*"`, mysqlOthers), lexer(plainQuotes, mysqlOthers)},
}

func lexer(tokens ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)` + strings.Join(tokens, "|") + `|/\*.*?\*/|/\*|;`)
}

var placeholder = regexp.MustCompile(`^[?:@$]\w*$`)

// isStrayPlaceholder reports whether a token is a placeholder for none of a fragment's arguments. The database
// would bind it to one of the statement's own, such as the fencing token.
func isStrayPlaceholder(token string, arguments int) bool {
	n, err := strconv.Atoi(token[1:])
	return placeholder.MatchString(token) && (err != nil || n > arguments)
}

// CheckFragment returns an error if a fragment of SQL would cut off the lines that follow it in a
// statement, or has an argument in a string. It catches mistakes, and is no defence against injection.
func CheckFragment(d dialect.Dialect, fragment string) error {
	if strings.ContainsRune(fragment, 0) {
		return errors.New("a NUL byte would end the statement: pass such text as an argument")
	}
	for i, lexer := range lexers[d] {
		for _, token := range lexer.FindAllString(fragment, -1) {
			isString := i == 0 && token[0] == '\'' // in the default mode
			switch {
			case token == ";":
				return errors.New("a semicolon would end the statement: remove it, or pass the text as an argument")
			case token == "/*":
				return errors.New("a comment has no closing */")
			case isString && dialect.Arguments(token) > 0:
				return errors.New("an argument such as {1} must not stand in quotes")
			case isStrayPlaceholder(token, dialect.Arguments(fragment)):
				return fmt.Errorf("%s is no argument of yours: write {1}, {2} and so on", token)
			}
		}
	}
	return nil
}
