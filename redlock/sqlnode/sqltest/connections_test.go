package sqltest

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/sqlnode"
	"driftlock/redlock/sqlnode/sqltest/databases"
)

// A proxy stands between a pool and the test's database, and damages replies.
type proxy struct {
	generation  atomic.Int32 // connections of an earlier one are silent
	delay       atomic.Int64 // of each reply, in nanoseconds
	afterInsert atomic.Pointer[func(client net.Conn)]
}

func throughProxy(t *testing.T, db *databases.Database) (*databases.Database, *proxy) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	target := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(db.Source)
	p := new(proxy)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(t.Context(), client, target)
		}
	}()
	return databases.Open(t, db.Dialect, db.Driver, strings.Replace(db.Source, target, listener.Addr().String(), 1)), p
}

func (p *proxy) serve(ctx context.Context, client net.Conn, target string) {
	defer client.Close()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { server.Close() })
	go io.Copy(server, client)
	born := p.generation.Load()
	for reply := make([]byte, 1<<16); ; {
		n, err := server.Read(reply)
		if err != nil {
			return
		}
		if bytes.Contains(reply[:n], []byte("INSERT 0 1")) { // PostgreSQL's tag
			if damage := p.afterInsert.Swap(nil); damage != nil {
				(*damage)(client)
			}
		}
		time.Sleep(time.Duration(p.delay.Load()))
		if born == p.generation.Load() {
			client.Write(reply[:n])
		}
	}
}

// A write whose reply is lost must count as unanswered, or the lock would not release its key.
func TestLostReply(t *testing.T) {
	eachSetup(t, drivers[:3], func(t *testing.T, direct *databases.Database) {
		db, p := throughProxy(t, direct)
		n := newNode(t, db, sqlnode.WithTimeout(2*time.Second))
		for key, damage := range map[string]func(net.Conn){
			"closed": func(client net.Conn) { client.Close() },
			"silent": func(net.Conn) { p.generation.Add(1) },
		} {
			p.afterInsert.Store(&damage)
			r := do(n, acquire(key, "a", 0), acquire("next", "a", 0))
			if !errors.Is(r[0].Err, redlock.ErrNoAnswer) || !errors.Is(r[1].Err, redlock.ErrUnsent) {
				t.Errorf("%s: %+v", key, r)
			}
			must(t, do(n, release(key, "a"))[0].Err)
			wantCount(t, direct, "redlock", 0)
		}
	})
}

func TestSilentPoolCostsNoRenewal(t *testing.T) {
	eachSetup(t, drivers, func(t *testing.T, direct *databases.Database) {
		db, p := throughProxy(t, direct)
		n := newNode(t, db)
		must(t, do(n, acquire("k", "a", 0))[0].Err)
		var idle [6]*sql.Conn
		for i := range idle {
			var err error
			idle[i], err = db.Conn(t.Context())
			must(t, err)
		}
		for _, conn := range idle {
			conn.Close()
		}
		p.generation.Add(1)
		time.Sleep(600 * time.Millisecond) // as between two renewals
		if r := do(n, extend("k", "a"))[0]; r.Status != redlock.Done {
			t.Errorf("the first renewal: %+v", r)
		}
	})
}

func TestExhaustedPoolIsNamed(t *testing.T) {
	t.Parallel()
	db := databases.Fresh(t, &shared, dialect.SQLite)
	db.SetMaxOpenConns(1)
	n := newNode(t, db, sqlnode.WithTimeout(300*time.Millisecond))
	tx, err := db.Begin()
	must(t, err)
	wantError(t, do(n, acquire("k", "a", 0))[0].Err, "give the lock its own sql.DB")
	must(t, tx.Rollback())
	wantCount(t, db, "redlock", 0) // the node has not kept the connection
}
