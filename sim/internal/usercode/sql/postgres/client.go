package postgres

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/url"

	"driftlock/sim/internal/usercode/sql/postgres/wire"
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

// execAt returns the rows of the last statement.
func execAt(socket string, statements ...string) ([][]string, error) {
	c, err := dial(socket)
	if err != nil {
		return nil, err
	}
	defer c.conn.Close()
	if err := c.exec(statements...); err != nil {
		return nil, err
	}
	return wire.Rows(c.rows)
}

type client struct {
	conn io.ReadWriteCloser
	in   wire.Stream
	rows []wire.Message // of the last exchange

	completed int      // statements of the last exchange
	copies    []string // the rows for each COPY … FROM stdin that is to come
}

func dial(socket string) (*client, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return nil, err
	}
	c := &client{conn: conn}
	if err := c.exchange(wire.Settings{"user": role, "database": database}.Packet()); err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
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
	c.rows, c.completed = nil, 0
	for buffer := make([]byte, 4096); err == nil; {
		var n int
		n, err = c.conn.Read(buffer)
		for _, m := range c.in.Add(buffer[:n]) {
			switch m.Kind() {
			case wire.Row:
				c.rows = append(c.rows, m)
			case wire.Complete:
				c.completed++
			case wire.CopyIn:
				err = c.sendCopy()
			case wire.Error:
				failure = m.Err()
			case wire.Ready:
				return failure
			}
		}
	}
	return cmp.Or(failure, err)
}
