package postgres

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"path/filepath"

	"driftlock/sim/internal/postgres/wire"
)

// This file is a client for use outside of runs, so that the module needs no driver.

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
	return execAt(filepath.Join(u.Query().Get("host"), socketName), database, statements...)
}

func execAt(socket, database string, statements ...string) error {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return err
	}
	defer c.Close()
	var in wire.Stream
	exchange := func(request []byte) error {
		_, err := c.Write(request)
		var failure error
		for buffer := make([]byte, 4096); err == nil; {
			var n int
			n, err = c.Read(buffer)
			for _, m := range in.Add(buffer[:n]) {
				switch m.Kind() {
				case wire.Error:
					failure = m.Err()
				case wire.Ready:
					return failure
				}
			}
		}
		return cmp.Or(failure, err)
	}
	err = exchange(wire.Settings{"user": role, "database": database}.Packet())
	for i := 0; i < len(statements) && err == nil; i++ {
		err = exchange(wire.NewQuery(statements[i]))
	}
	return err
}
