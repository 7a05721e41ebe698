package postgres

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/url"
	"path/filepath"

	"driftlock/sim/internal/postgres/wire"
)

// This file is a client for backends that run in real time, so that the module needs no driver.

const (
	port = 5432

	// Whatever a client asks for, it gets this role and this database.
	role, database = "app", "app"
)

// socketName is where drivers look for the server in a folder.
var socketName = fmt.Sprint(".s.PGSQL.", port)

func dsnOf(folder string) string {
	return fmt.Sprintf("postgres://%s@/%s?host=%s&port=%d&sslmode=disable", role, database, url.QueryEscape(folder), port)
}

// Exec executes statements in the database that a migration has been given.
func Exec(dsn string, statements ...string) error {
	u, err := url.Parse(dsn)
	if err != nil {
		return err
	}
	_, err = execAt(filepath.Join(u.Query().Get("host"), socketName), statements...)
	return err
}

// execAt returns the rows of the last statement.
func execAt(socket string, statements ...string) ([][]string, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	c := client{conn: conn}
	if err := c.exchange(wire.Settings{"user": role, "database": database}.Packet()); err != nil {
		return nil, err
	}
	if err := c.exec(statements...); err != nil {
		return nil, err
	}
	return wire.Rows(c.rows)
}

type client struct {
	conn io.ReadWriteCloser
	in   wire.Stream
	rows []wire.Message // of the last exchange
}

func (c *client) exec(statements ...string) error {
	for _, sql := range statements {
		if err := c.exchange(wire.NewQuery(sql)); err != nil {
			return err
		}
	}
	return nil
}

// exchange sends a request, and waits until the server is ready for the next.
func (c *client) exchange(request []byte) error {
	_, err := c.conn.Write(request)
	var failure error
	c.rows = nil
	for buffer := make([]byte, 4096); err == nil; {
		var n int
		n, err = c.conn.Read(buffer)
		for _, m := range c.in.Add(buffer[:n]) {
			switch m.Kind() {
			case wire.Row:
				c.rows = append(c.rows, m)
			case wire.Error:
				failure = m.Err()
			case wire.Ready:
				return failure
			}
		}
	}
	return cmp.Or(failure, err)
}
