package mysql

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"

	"driftlock/sim/internal/usercode/sql/mysql/wire"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// This file executes the scripts of a migration, as the program mysql would.

var socketOfDSN = regexp.MustCompile(`@unix\((.*)\)/`)

// Exec executes scripts in the database that a migration has been given.
func Exec(dsn string, scripts ...string) error {
	match := socketOfDSN.FindStringSubmatch(dsn)
	if match == nil {
		return fmt.Errorf("%q is not the address that simmysql.Host gives to a migration", dsn)
	}
	conn, err := net.Dial("unix", match[1])
	if err != nil {
		return err
	}
	defer conn.Close()
	c, err := logIn(conn, defaultDatabase)
	if err != nil {
		return err
	}
	if err := c.exec(seedOf(1<<40 | 2)); err != nil {
		return err
	}
	for n, script := range scripts {
		if line, err := c.runScript(script); err != nil {
			return sqltext.InScript(err, line, n, len(scripts))
		}
	}
	return nil
}

var (
	// dumpedDefiner is how mysqldump names the account of a trigger, a view or a routine. This server lacks that account.
	dumpedDefiner = regexp.MustCompile("DEFINER=`[^`]*`@`[^`]*`")
	definition    = regexp.MustCompile(`^(/\*!\d+ )?CREATE\b`)

	endsEarly   = regexp.MustCompile(`^ERROR 1064: .* near '' at line \d+$`)
	lineOfError = regexp.MustCompile(` at line (\d+)$`)
)

// runScript returns the first error, and its line. A statement that the server finds incomplete goes on after its semicolon, so
// the body of a trigger needs no DELIMITER.
func (c *client) runScript(script string) (line int, err error) {
	sql := ""
	pieces := sqltext.MySQL.Pieces(script)
	if strings.Contains(script, "NO_BACKSLASH_ESCAPES") && !strings.Contains(script, "DELIMITER") { // only the server can split it
		pieces = []sqltext.Piece{{Text: script, Line: 1}}
	}
	for _, p := range pieces {
		if p.IsCommand {
			return p.Line, fmt.Errorf("%q is a command of the program mysql, not SQL: give simmysql.SQL the text of each file", p.Text)
		}
		if err == nil {
			sql, line = "", p.Line
		}
		if definition.MatchString(p.Text) {
			p.Text = dumpedDefiner.ReplaceAllLiteralString(p.Text, "DEFINER=CURRENT_USER")
		}
		sql += strings.Repeat("\n", p.Line-line-strings.Count(sql, "\n")) + p.Text
		if len(sql) > longestStatement {
			return line, errors.New("the statement is longer than 16 MB, which the server refuses: split it")
		}
		if _, err = c.query(sql); err != nil && !endsEarly.MatchString(err.Error()) {
			break
		}
		sql += ";"
	}
	if refusal, ok := errors.AsType[*wire.ServerError](err); ok {
		if match := lineOfError.FindStringSubmatch(refusal.Text); match != nil { // which counts from the start of the statement
			within, _ := strconv.Atoi(match[1]) // it has only digits
			line, refusal.Text = line+within-1, strings.TrimSuffix(refusal.Text, match[0])
		}
	}
	return line, err
}

const longestStatement = 1<<24 - 3
