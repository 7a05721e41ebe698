package mysql

import (
	"fmt"
	"io"
	"strings"

	"driftlock/sim/internal/usercode/sql/mysql/wire"
)

// This file is a client for the simulator's own connections, so that the module needs no driver.

const (
	port = 3306

	// defaultDatabase is the one in which a migration begins.
	defaultDatabase = "app"
)

// dsnOf returns the address for a migration. The driver sets the last two parameters in its session, for RAND().
func dsnOf(socket string) string {
	return fmt.Sprintf("root@unix(%s)/%s?multiStatements=true&parseTime=true&rand_seed1=1&rand_seed2=2", socket, defaultDatabase)
}

// seedOf returns the statement that decides what RAND() returns in a session.
func seedOf(seed uint64) string {
	return fmt.Sprintf("SET rand_seed1 = %d, rand_seed2 = %d", seed>>35, seed&(1<<29-1))
}

type client struct {
	conn    io.ReadWriteCloser
	in      wire.Stream
	packets []wire.Packet // that have arrived
	buffer  [4096]byte
	reply   wire.Reply
}

func logIn(conn io.ReadWriteCloser, database string) (*client, error) {
	c := &client{conn: conn}
	greeting, err := c.read()
	if err != nil {
		return nil, err
	}
	plugin, err := wire.ReadGreeting(greeting)
	if err != nil {
		return nil, err
	}
	_, err = c.exchange(wire.OwnLogin(database).Packet(plugin))
	return c, err
}

func (c *client) exec(scripts ...string) error {
	for _, sql := range scripts {
		if strings.TrimSpace(sql) == "" { // which the server takes for an error
			continue
		}
		if _, err := c.query(sql); err != nil {
			return err
		}
	}
	return nil
}

// query returns the rows of all statements in a text.
func (c *client) query(sql string) ([][]string, error) { return c.exchange(wire.NewQuery(sql)) }

func (c *client) exchange(request wire.Packet) ([][]string, error) {
	c.reply = wire.Reply{KeepsRows: true}
	if _, err := c.conn.Write(request); err != nil {
		return nil, err
	}
	return c.await()
}

// await reads the rest of the reply.
func (c *client) await() ([][]string, error) {
	for {
		p, err := c.read()
		switch {
		case err != nil:
			return nil, err
		case !c.reply.Receive(p):
		case c.reply.Err != nil:
			return nil, c.reply.Err
		default:
			return c.reply.Rows, nil
		}
	}
}

func (c *client) read() (p wire.Packet, err error) {
	for len(c.packets) == 0 {
		n, err := c.conn.Read(c.buffer[:])
		if err != nil {
			return nil, err
		}
		c.packets = c.in.Add(c.buffer[:n])
	}
	p, c.packets = c.packets[0], c.packets[1:]
	return p, nil
}

// quoted returns names as one name of SQL, such as `shop`.`order`.
func quoted(names ...string) string {
	var all []string
	for _, name := range names {
		all = append(all, "`"+strings.ReplaceAll(name, "`", "``")+"`")
	}
	return strings.Join(all, ".")
}

// literal returns a text as a string of SQL.
func literal(text string) string {
	return "'" + strings.NewReplacer(`'`, `''`, `\`, `\\`).Replace(text) + "'"
}
