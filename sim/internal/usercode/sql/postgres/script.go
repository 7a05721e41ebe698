package postgres

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"driftlock/sim/internal/usercode/sql/postgres/wire"
	"driftlock/sim/internal/usercode/sql/sqltext"
)

// This file executes the scripts of a migration, as psql would.

// Exec executes scripts in the database that a migration has been given, each in one transaction.
func Exec(dsn string, scripts ...string) error {
	u, err := url.Parse(dsn)
	if err != nil {
		return err
	}
	c, err := dial(filepath.Join(u.Query().Get("host"), socketName))
	if err != nil {
		return err
	}
	defer c.conn.Close()
	for n, script := range scripts {
		run := c.runScript
		if strings.Contains(script, "-- PostgreSQL database dump") {
			run = c.runDump
		}
		if line, err := run(script); err != nil {
			return sqltext.InScript(err, line, n, len(scripts))
		}
	}
	return nil
}

var (
	missingRole = regexp.MustCompile(`^ERROR 42704: role "([^"]+)" does not exist$`)

	// harmlessCommand matches the commands of psql that change nothing in the database.
	harmlessCommand = regexp.MustCompile(`^\\(restrict|unrestrict|echo|set ON_ERROR_STOP)\b`)
)

// restorePath gives the next script the usual search path, unless the dump has ended with one of its own.
const restorePath = `SELECT set_config(name, reset_val, false) FROM pg_settings WHERE name = 'search_path' AND setting = ''`

// runDump is runScript for the output of pg_dump. That names roles which it does not create, and clears the search path.
func (c *client) runDump(script string) (line int, err error) {
	for {
		line, err = c.runScript(script)
		if err == nil {
			return line, c.exec(restorePath)
		}
		match := missingRole.FindStringSubmatch(err.Error())
		if match == nil {
			return line, err
		}
		create := `CREATE ROLE "` + match[1] + `"`
		if match[1] == "postgres" {
			create += " SUPERUSER"
		}
		if c.exec(create) != nil {
			return line, err
		}
	}
}

// runScript sends a script as one query, with each statement on its own line number. It returns the error, and its line.
func (c *client) runScript(script string) (line int, err error) {
	var query strings.Builder
	var lines []int // of each statement
	line, c.copies = 1, nil
	for _, p := range sqltext.PostgreSQL.Pieces(script) {
		switch {
		case harmlessCommand.MatchString(p.Text):
			continue
		case p.IsCommand:
			return p.Line, fmt.Errorf("%s is a command of psql, not SQL: leave it out, and give simpg.SQL the text of each file", p.Text)
		case p.HasData:
			c.copies = append(c.copies, p.Data)
		}
		query.WriteString(strings.Repeat("\n", p.Line-line) + p.Text + ";")
		line, lines = p.Line+strings.Count(p.Text, "\n"), append(lines, p.Line)
	}
	err = c.exec(query.String())
	if refusal, ok := errors.AsType[*wire.ServerError](err); ok && refusal.Position > 0 {
		before := []rune(query.String())
		return 1 + strings.Count(string(before[:min(refusal.Position-1, len(before))]), "\n"), err
	}
	if c.completed < len(lines) {
		line = lines[c.completed]
	}
	return line, err
}

// sendCopy sends the rows that the server waits for.
func (c *client) sendCopy() error {
	rows := ""
	if len(c.copies) > 0 {
		rows, c.copies = c.copies[0], c.copies[1:]
	}
	_, err := c.conn.Write(wire.NewCopy(rows))
	return err
}
