package sqltest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/locktest"
	"driftlock/redlock/sqlnode"
	"driftlock/redlock/sqlnode/sqltest/databases"

	"github.com/redis/go-redis/v9"
)

var (
	shared testservers.Shared
	serial atomic.Int64
)

func TestMain(m *testing.M) {
	code := m.Run()
	shared.Stop()
	os.Exit(code)
}

// eachDatabase runs test on an empty database of each kind.
func eachDatabase(t *testing.T, test func(t *testing.T, db *databases.Database)) {
	t.Helper()
	t.Parallel()
	for _, d := range databases.All {
		t.Run(d.String(), func(t *testing.T) {
			t.Parallel()
			test(t, databases.Fresh(t, &shared, d))
		})
	}
}

// newNode returns a node over db, with its table.
func newNode(t testing.TB, db *databases.Database, opts ...sqlnode.Option) *sqlnode.Node {
	t.Helper()
	n, err := sqlnode.New(fmt.Sprint(db.Dialect, " ", serial.Add(1)), db.DB, db.Dialect, opts...)
	if err == nil {
		err = n.Create(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestNode(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		n := newNode(t, db)
		locktest.Node(t, func(testing.TB) redlock.Node { return n })
	})
}

// TestLock locks over databases of one kind, and over a mix with Redis.
func TestLock(t *testing.T) {
	on := func(d dialect.Dialect) func(t testing.TB) redlock.Node {
		return func(t testing.TB) redlock.Node { return newNode(t, databases.Fresh(t, &shared, d)) }
	}
	onRedis := func(t testing.TB) redlock.Node {
		c := redis.NewClient(&redis.Options{Addr: testservers.New(t, testservers.Redis).Addr})
		t.Cleanup(func() { c.Close() })
		return redlock.RedisNode(c)
	}
	postgres, maria, lite := on(dialect.PostgreSQL), on(dialect.MySQL), on(dialect.SQLite)
	for name, open := range map[string][3]func(t testing.TB) redlock.Node{
		"PostgreSQL": {postgres, postgres, postgres},
		"MariaDB":    {maria, maria, maria},
		"SQLite":     {lite, lite, lite},
		"mix":        {onRedis, postgres, maria},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			locktest.Lock(t, func(t testing.TB, n int) (nodes []redlock.Node) {
				for _, open := range open[:n] {
					nodes = append(nodes, open(t))
				}
				return nodes
			})
		})
	}
}

func do(n redlock.Node, reqs ...*redlock.Request) []redlock.Reply {
	replies := make([]redlock.Reply, len(reqs))
	n.Do(reqs, replies)
	return replies
}

func acquire(key, owner string, fence uint64) *redlock.Request {
	return &redlock.Request{Op: redlock.OpAcquire, Key: key, Owner: owner, TTL: time.Minute, Fence: fence}
}

func release(key, owner string) *redlock.Request {
	return &redlock.Request{Op: redlock.OpRelease, Key: key, Owner: owner}
}

// TestRestart kills a server and starts it again. Keys and fence numbers survive, and the node
// works again as soon as it has used up the dead connections.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, kind := range []testservers.Kind{testservers.Postgres, testservers.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := testservers.New(t, kind)
			n := newNode(t, databases.In(t, s))
			if r := do(n, acquire("k", "a", 41))[0]; r.Status != redlock.Done {
				t.Fatal(r.Err)
			}
			var all sync.WaitGroup
			for i := range 8 { // opens connections
				all.Go(func() { do(n, acquire(fmt.Sprint(i), "x", 0)) })
			}
			all.Wait()
			s.Kill()
			do(n, acquire("l", "a", 1)) // may get no answer, because pgx trusts a connection for a second
			if r := do(n, acquire("l", "b", 1))[0]; !errors.Is(r.Err, redlock.ErrUnsent) {
				t.Errorf("nothing listens, and the error is %v", r.Err)
			}
			if err := s.Run(); err != nil {
				t.Fatal(err)
			}
			for try := 0; ; try++ {
				r := do(n, release("unknown", "a"))[0]
				if r.Err == nil {
					break
				}
				if !errors.Is(r.Err, redlock.ErrNoAnswer) && !errors.Is(r.Err, redlock.ErrUnsent) || try > 8 {
					t.Fatalf("try %d after the restart: %v", try, r.Err)
				}
			}
			replies := do(n, acquire("k", "b", 99), release("k", "a"), acquire("k", "b", 41), acquire("k", "b", 42))
			for i, want := range []redlock.Status{redlock.Others, redlock.Done, redlock.Gone, redlock.Done} {
				if replies[i].Err != nil || replies[i].Status != want {
					t.Errorf("request %d after the restart: %v %v, want %v", i, replies[i].Status, replies[i].Err, want)
				}
			}
		})
	}
}

// TestTimeout: if the database does not answer in time, the rest of the batch is not sent.
func TestTimeout(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		n := newNode(t, db, sqlnode.WithTimeout(300*time.Millisecond))
		do(n, acquire("k", "a", 1))
		tx, err := db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback()
		if _, err := tx.Exec("UPDATE redlock SET owner = owner"); err != nil { // locks the rows
			t.Fatal(err)
		}
		replies := do(n, release("k", "a"), acquire("l", "a", 1))
		if !errors.Is(replies[0].Err, redlock.ErrNoAnswer) || !errors.Is(replies[1].Err, redlock.ErrUnsent) {
			t.Errorf("errors %v and %v, want no answer and not sent", replies[0].Err, replies[1].Err)
		}
	})
}

// TestIsolation: of eight clients that ask at once, one gets the key, whatever the default
// isolation level of their connections.
func TestIsolation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dialect dialect.Dialect
		setting string
	}{
		"serializable PostgreSQL":    {dialect.PostgreSQL, "&default_transaction_isolation=serializable"},
		"repeatable read PostgreSQL": {dialect.PostgreSQL, "&default_transaction_isolation=repeatable%20read"},
		"serializable MariaDB":       {dialect.MySQL, "&tx_isolation=%27SERIALIZABLE%27"},
		"read committed MariaDB":     {dialect.MySQL, "&tx_isolation=%27READ-COMMITTED%27"},
		"SQLite without a timeout":   {dialect.SQLite, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := databases.Fresh(t, &shared, c.dialect)
			source := db.Source + c.setting
			if c.dialect == dialect.SQLite {
				source, _, _ = strings.Cut(db.Source, "?")
			}
			n := newNode(t, databases.Open(t, c.dialect, db.Driver, source))
			for round := range 15 {
				key, fence := fmt.Sprint("k", round), uint64(round%2)
				var won atomic.Int32
				var all sync.WaitGroup
				for g := range 8 {
					all.Go(func() {
						switch r := do(n, acquire(key, fmt.Sprint(g), fence))[0]; r.Status {
						case redlock.Done:
							won.Add(1)
						case redlock.Failed:
							t.Error(r.Err)
						}
					})
				}
				all.Wait()
				if won.Load() != 1 {
					t.Fatalf("round %d: %d clients got the key", round, won.Load())
				}
			}
		})
	}
}

// TestCreate: several processes may create the same table at once. The errors of PostgreSQL depend
// on how far the first one is, so this tries 20 tables.
func TestCreate(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *databases.Database) {
		for table := range 20 {
			n, err := sqlnode.New("n", db.DB, db.Dialect, sqlnode.WithTable(fmt.Sprint("locks_", table)))
			if err != nil {
				t.Fatal(err)
			}
			var all sync.WaitGroup
			for range 8 {
				all.Go(func() {
					if err := n.Create(t.Context()); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
		}
	})
}

func TestBadArguments(t *testing.T) {
	t.Parallel()
	db, lite := databases.Fresh(t, &shared, dialect.SQLite).DB, dialect.SQLite
	for want, open := range map[string]func() (*sqlnode.Node, error){
		"name is empty": func() (*sqlnode.Node, error) { return sqlnode.New("", db, lite) },
		"db is nil":     func() (*sqlnode.Node, error) { return sqlnode.New("a", nil, lite) },
		"dialect 0":     func() (*sqlnode.Node, error) { return sqlnode.New("a", db, 0) },
		"table name":    func() (*sqlnode.Node, error) { return sqlnode.New("a", db, lite, sqlnode.WithTable("a b")) },
		"timeout 0s":    func() (*sqlnode.Node, error) { return sqlnode.New("a", db, lite, nil, sqlnode.WithTimeout(0)) },
	} {
		n, err := open()
		if n != nil || !errors.Is(err, redlock.ErrBadArgument) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
