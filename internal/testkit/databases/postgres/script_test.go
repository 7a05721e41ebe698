package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	dsn    = "postgres://anyone:anything@db/any"
	schema = `
CREATE EXTENSION pgcrypto;
CREATE EXTENSION "uuid-ossp";
CREATE TABLE t (id int PRIMARY KEY, n int, at timestamptz DEFAULT CURRENT_TIMESTAMP, tag uuid DEFAULT gen_random_uuid());
INSERT INTO t VALUES (1, 0), (2, 0), (3, 0), (4, 0);
CREATE TABLE log (id serial, who text);
INSERT INTO log (who) VALUES ('');
CREATE FUNCTION stamp() RETURNS timestamptz LANGUAGE plpgsql SET search_path = pg_catalog AS 'BEGIN RETURN now(); END';
ALTER DATABASE app SET work_mem = '5MB'`
)

func host(t *testing.T) sim.Option {
	needServer(t)
	return simpg.Host(t, "db", simpg.SQL(schema))
}

// plain returns a scenario without faults or latency. Its last client is the host.
func plain(clients int) sim.Scenario {
	sc := scenario.Plain(clients, 1)
	sc.Network.Request.Delay, sc.Network.Reply.Delay = network.Delay{}, network.Delay{}
	sc.Clients = append(sc.Clients, scenario.Client{Name: "db", Host: true})
	return sc
}

// notes are what the clients of a run have seen.
type notes struct {
	mu    sync.Mutex
	lines []string
}

func (n *notes) add(p *sim.Process, what any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, fmt.Sprintf("%s %v %v", p.Name(), p.TrueTime().Round(time.Millisecond), what))
}

// run runs a scenario, and returns the notes and a fingerprint of the run with all its replies.
func run(t *testing.T, db sim.Option, sc sim.Scenario, steps func(p *sim.Process) []string) (seen, fingerprint string) {
	t.Helper()
	var n notes
	h, err := sim.Run(sc, simtest.InBubble(t), db, sim.Do(func(p *sim.Process) { n.follow(p, steps(p)) }))
	if err != nil {
		t.Fatal(err)
	}
	hash := h.Hash()
	for _, c := range h.Calls {
		hash = hash.Text(c.Reply)
	}
	seen = strings.Join(n.lines, " | ")
	return seen, hash.Text(seen).String()
}

// follow does steps, and notes their rows and errors. A step is SQL, a time to sleep, or one of the words below.
func (n *notes) follow(p *sim.Process, steps []string) {
	ctx := p.Context()
	conn, err := pgx.Connect(ctx, dsn)
	for i := 0; i < len(steps) && err == nil; i++ {
		switch d, notTime := time.ParseDuration(steps[i]); {
		case notTime == nil:
			p.Sleep(d)
		case steps[i] == "hang up":
			conn.Close(ctx)
		case steps[i] == "dial":
			conn.Close(ctx)
			conn, err = pgx.Connect(ctx, dsn)
		case steps[i] == "hear":
			if heard, err := conn.WaitForNotification(ctx); err == nil {
				n.add(p, *heard)
			}
		case steps[i] == "cancel in 2s":
			c := conn.PgConn()
			time.AfterFunc(2*time.Second, func() { c.CancelRequest(ctx) })
		case steps[i] == "copy":
			rows := pgx.CopyFromSlice(50_000, func(int) ([]any, error) { return []any{"0123456789"}, nil })
			copied, err := conn.CopyFrom(ctx, pgx.Identifier{"log"}, []string{"who"}, rows)
			n.add(p, fmt.Sprint(copied, err))
		case strings.HasPrefix(steps[i], "check "):
			n.add(p, simpg.Query(p, "db", strings.TrimPrefix(steps[i], "check ")))
		default:
			n.execute(p, conn, steps[i])
		}
	}
	if err == nil {
		conn.Close(context.Background())
	}
}

func (n *notes) execute(p *sim.Process, conn *pgx.Conn, sql string) {
	results, err := conn.PgConn().Exec(p.Context(), sql).ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == "40P01" {
		n.add(p, refusal.Code+" "+refusal.Detail)
	} else if ok {
		n.add(p, refusal.Code)
	} else if err != nil {
		n.add(p, "failed")
	} else if rows := results[len(results)-1].Rows; len(rows) > 100 {
		n.add(p, fmt.Sprint(len(rows), " rows"))
	} else if len(rows) > 0 && len(rows[0]) > 0 {
		n.add(p, fmt.Sprintf("%s", rows))
	}
}
