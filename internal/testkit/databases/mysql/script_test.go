package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simmysql"
	"driftlock/sim/simtest"

	"github.com/go-sql-driver/mysql"
)

type steps = []string

const schema = `
CREATE TABLE t (id INT PRIMARY KEY, n INT, at DATETIME(6) DEFAULT CURRENT_TIMESTAMP(6), KEY (n));
INSERT INTO t (id, n) VALUES (1, 0), (2, 0), (3, 0), (4, 0);
CREATE TABLE log (id INT AUTO_INCREMENT PRIMARY KEY, who LONGTEXT);
SET GLOBAL local_infile = 1, GLOBAL max_allowed_packet = 64 << 20`

func init() {
	mysql.SetLogger(&mysql.NopLogger{})
	// In a command, the first byte of each line would mean "quit".
	mysql.RegisterReaderHandler("lines", func() io.Reader {
		return strings.NewReader(strings.Repeat("\x01"+strings.Repeat("x", 16382)+"\n", 300))
	})
}

func host(t *testing.T) sim.Option {
	testkit.Long(t)
	needServer(t)
	return simmysql.Host(t, "db", simmysql.SQL(schema))
}

// plain returns a scenario without faults or latency. Its last client is the host.
func plain(clients int) sim.Scenario {
	sc := scenario.Plain(clients, 1)
	sc.Network.Request.Delay, sc.Network.Reply.Delay = network.Delay{}, network.Delay{}
	sc.Clients = append(sc.Clients, scenario.Client{Name: "db", Host: true})
	return sc
}

// fault returns one from 2 s to 22 s.
func fault(kind, on string) []scenario.Fault {
	return []scenario.Fault{{Kind: kind, On: on, At: clock.Duration(2 * time.Second), For: clock.Duration(20 * time.Second)}}
}

// notes are what the clients of a run have seen.
type notes struct {
	mu    sync.Mutex
	lines []string
}

func (n *notes) add(p *sim.Process, what any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, fmt.Sprintf("%s %v %.2000s", p.Name(), p.TrueTime().Round(time.Millisecond), fmt.Sprint(what)))
}

// play runs a scenario, and returns the notes and the history.
func play(t *testing.T, db sim.Option, sc sim.Scenario, own func(*sim.Process) steps) (seen string, h *sim.History) {
	t.Helper()
	var n notes
	h, err := sim.Run(sc, simtest.InBubble(t), db, sim.Do(func(p *sim.Process) { n.follow(p, own(p)) }))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(n.lines, " | "), h
}

// run is play with a fingerprint of the run and all its replies.
func run(t *testing.T, db sim.Option, sc sim.Scenario, own func(*sim.Process) steps) (seen, fingerprint string) {
	t.Helper()
	seen, h := play(t, db, sc, own)
	hash := h.Hash()
	for _, c := range h.Calls {
		hash = hash.Text(c.Reply)
	}
	return seen, hash.Text(seen).String()
}

// alone returns what one client sees.
func alone(t *testing.T, db sim.Option, list ...string) string {
	t.Helper()
	seen, _ := play(t, db, plain(1), func(*sim.Process) steps { return list })
	return strings.ReplaceAll(seen, "c1 0s ", "")
}

// follow does steps, and notes their rows and errors. A step is SQL, a time to sleep, or one of the words below.
func (n *notes) follow(p *sim.Process, list steps) {
	var conn *sql.Conn
	hangUp := func() {}
	defer func() { hangUp() }()
	dial := func(database string) (err error) {
		hangUp()
		db, _ := sql.Open("mysql", "anyone:anything@tcp(db)/"+database+"?multiStatements=true")
		db.SetMaxIdleConns(0)
		if conn, err = db.Conn(p.Context()); err != nil {
			n.add(p, nameOf(err))
			hangUp = func() {}
			return errors.Join(err, db.Close())
		}
		hangUp = func() { conn.Close(); db.Close() }
		return nil
	}
	if len(list) == 0 || !strings.HasPrefix(list[0], "dial") {
		list = append(steps{"dial"}, list...)
	}
	for i := 0; i < len(list) && p.Context().Err() == nil; i++ {
		word, rest, _ := strings.Cut(list[i], " ")
		switch d, notTime := time.ParseDuration(word); {
		case notTime == nil:
			p.Sleep(d)
		case list[i] == "dial":
			dial("any")
		case word == "dial":
			dial(rest)
		case word == "check":
			n.add(p, simmysql.Query(p, "db", rest))
		case conn == nil:
		case word == "hurried":
			ctx, cancel := context.WithTimeout(p.Context(), time.Second)
			n.execute(ctx, p, conn, rest)
			cancel()
		case word == "long": // the driver sends this parameter ahead
			n.execute(p.Context(), p, conn, rest, strings.Repeat("x", 30<<20), 7)
		default:
			n.execute(p.Context(), p, conn, list[i])
		}
	}
}

// execute gives each ? without an argument the value 1, so that the statement is prepared.
func (n *notes) execute(ctx context.Context, p *sim.Process, conn *sql.Conn, text string, arguments ...any) {
	for len(arguments) < strings.Count(text, "?") {
		arguments = append(arguments, 1)
	}
	var all [][]string
	rows, err := conn.QueryContext(ctx, text, arguments...)
	if err == nil {
		for names, _ := rows.Columns(); rows.Next(); {
			values, to := make([]sql.NullString, len(names)), make([]any, len(names))
			for i := range to {
				to[i] = &values[i]
			}
			rows.Scan(to...)
			var row []string
			for _, value := range values {
				row = append(row, value.String)
			}
			all = append(all, row)
		}
		err = errors.Join(rows.Err(), rows.Close())
	}
	if err != nil {
		n.add(p, nameOf(err))
	} else if len(all) > 0 {
		n.add(p, all)
	}
}

func nameOf(err error) string {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return fmt.Sprint("E", refusal.Number)
	}
	return "failed"
}

func isOracle(t *testing.T, db sim.Option) bool {
	return !strings.Contains(alone(t, db, "SELECT VERSION()"), "MariaDB")
}

// A behaviour is what some clients do, and a pattern for what they see.
type behaviour struct {
	name, want string
	clients    []steps
	faults     []scenario.Fault
}

// behaves runs each case twice, in a scenario that adjust may change.
func behaves(t *testing.T, db sim.Option, adjust func(*sim.Scenario), cases []behaviour) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			sc := plain(len(c.clients))
			sc.Faults = c.faults
			adjust(&sc)
			own := func(p *sim.Process) steps { return c.clients[p.Client()[1]-'1'] }
			seen, first := run(t, db, sc, own)
			if !regexp.MustCompile(c.want).MatchString(seen) {
				t.Errorf("got %s, want %s", seen, c.want)
			}
			if again, second := run(t, db, sc, own); first != second {
				t.Errorf("got %s, and the second time %s", seen, again)
			}
		})
	}
}
