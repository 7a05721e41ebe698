package leases

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"driftlock/sim"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/redis/go-redis/v9"
)

// This file has the places in which a lease is kept.

// inRedis keeps a lease in a key with a TTL, or in a sorted set whose score is the time of expiry.
type inRedis struct {
	*redis.Client
	sorted bool
}

// blockingRead is how long a grant in Redis blocks, if it does.
const blockingRead = time.Second

func dialRedis(p *sim.Process, sorted bool) keeper {
	rdb := redis.NewClient(&redis.Options{Addr: "A:6379", ContextTimeoutEnabled: true, ReadTimeout: -1, MaxRetries: -1})
	p.Cleanup(func() { rdb.Close() })
	return inRedis{rdb, sorted}
}

var (
	renewKey   = redis.NewScript(`return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2]) or 0`)
	releaseKey = redis.NewScript(`return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0`)

	// ARGV[3] is how many members there must be: 0 to take the lease, and 1 to renew it.
	setMember = redis.NewScript(`
		local t = redis.call('TIME')
		local now = t[1] * 1000 + math.floor(t[2] / 1000)
		redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', '(' .. now)
		local holder = redis.call('ZRANGE', KEYS[1], 0, 0)[1]
		if holder ~= (ARGV[3] == '1' and ARGV[1] or nil) then return 0 end
		redis.call('ZADD', KEYS[1], now + ARGV[2], ARGV[1])
		return 1`)
)

func (r inRedis) take(ctx context.Context, name, owner string, ttl time.Duration, wait bool) bool {
	if wait && r.BLPop(ctx, blockingRead, "nothing").Err() != redis.Nil { // a read that blocks comes first
		return false
	}
	if r.sorted {
		return setMember.Run(ctx, r, []string{name}, owner, ttl.Milliseconds(), 0).Val() == int64(1)
	}
	return r.SetNX(ctx, name, owner, ttl).Val()
}

func (r inRedis) renew(ctx context.Context, name, owner string, ttl time.Duration) bool {
	if r.sorted {
		return setMember.Run(ctx, r, []string{name}, owner, ttl.Milliseconds(), 1).Val() == int64(1)
	}
	return renewKey.Run(ctx, r, []string{name}, owner, ttl.Milliseconds()).Val() == int64(1)
}

func (r inRedis) release(ctx context.Context, name, owner string) {
	if r.sorted {
		r.ZRem(ctx, name, owner)
	} else {
		releaseKey.Run(ctx, r, []string{name}, owner)
	}
}

func (r inRedis) chat(ctx context.Context, topic string) bool { return r.Incr(ctx, topic).Err() == nil }

// A grantor keeps leases for HTTP clients. Its disk survives a restart.
type grantor struct {
	mu   sync.Mutex
	disk map[string]grant
}

type grant struct {
	owner string
	until time.Time
}

func newGrantor(p *sim.Process) http.Handler {
	return &grantor{disk: p.Shared("disk of "+p.Client(), func() any { return map[string]grant{} }).(map[string]grant)}
}

func (g *grantor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, owner := r.FormValue("name"), r.FormValue("owner")
	ttl, _ := time.ParseDuration(r.FormValue("ttl"))
	for {
		g.mu.Lock()
		last := g.disk[name]
		left := time.Until(last.until)
		granted := true
		switch isOwner := left > 0 && last.owner == owner; {
		case r.URL.Path == "/take" && left <= 0, r.URL.Path == "/renew" && isOwner:
			g.disk[name] = grant{owner, time.Now().Add(ttl)}
		case r.URL.Path == "/release" && isOwner:
			delete(g.disk, name)
		default:
			granted = name == ""
		}
		g.mu.Unlock()
		if granted {
			return
		}
		if r.FormValue("wait") != "true" || !sleep(r.Context(), left) {
			w.WriteHeader(http.StatusConflict)
			return
		}
	}
}

// overHTTP asks all grantors at once, and goes on as soon as a majority has agreed.
type overHTTP []string

func (grantors overHTTP) ask(ctx context.Context, what, query string) bool {
	answers := make(chan bool, len(grantors))
	for _, name := range grantors {
		go func() {
			request, _ := http.NewRequestWithContext(ctx, "POST", "http://"+name+"/"+what+"?"+query, nil)
			reply, err := http.DefaultClient.Do(request)
			if err == nil {
				reply.Body.Close()
			}
			answers <- err == nil && reply.StatusCode == http.StatusOK
		}()
	}
	counts := map[bool]int{}
	for 2*max(counts[true], counts[false]) <= len(grantors) {
		counts[<-answers]++
	}
	return counts[true] > counts[false]
}

func (h overHTTP) take(ctx context.Context, name, owner string, ttl time.Duration, wait bool) bool {
	wait = wait && len(h) == 1 // peers that wait for each other's votes would deadlock
	granted := h.ask(ctx, "take", fmt.Sprintf("name=%s&owner=%s&ttl=%v&wait=%v", name, owner, ttl, wait))
	if !granted && len(h) > 1 { // a minority may have agreed
		h.release(ctx, name, owner)
	}
	return granted
}

func (h overHTTP) renew(ctx context.Context, name, owner string, ttl time.Duration) bool {
	return h.ask(ctx, "renew", fmt.Sprintf("name=%s&owner=%s&ttl=%v", name, owner, ttl))
}

func (h overHTTP) release(ctx context.Context, name, owner string) {
	h.ask(ctx, "release", fmt.Sprintf("name=%s&owner=%s", name, owner))
}

func (h overHTTP) chat(ctx context.Context, topic string) bool { return h.ask(ctx, topic, "") }

// amongPeers makes a client one of three grantors. It first waits for a random time, or all would split their votes.
func amongPeers(p *sim.Process) keeper {
	server := &http.Server{Addr: ":80", Handler: newGrantor(p)}
	go server.ListenAndServe()
	p.Cleanup(func() { server.Close() })
	sleep(p.Context(), time.Duration(p.Rand("start", int64(time.Second))))
	return overHTTP{"c1", "c2", "c3"}
}

const schema = `
CREATE TABLE lease (name text PRIMARY KEY, owner text NOT NULL DEFAULT '', until timestamptz NOT NULL DEFAULT '-infinity');
INSERT INTO lease VALUES ('export'), ('import');`

// inTable keeps a lease in a row. In a transaction, it counts from BEGIN.
type inTable struct {
	*sql.DB
	transacts bool
}

func dialTable(p *sim.Process, transacts bool) keeper {
	db, err := sql.Open("pgx", "postgres://app@db:5432/app?sslmode=disable")
	if err != nil {
		p.Fatalf("%v", err)
	}
	p.Cleanup(func() { db.Close() })
	return inTable{db, transacts}
}

func (t inTable) update(ctx context.Context, name, owner string, ttl time.Duration, condition string) bool {
	statement := `UPDATE lease SET owner = $2, until = now() + $3::interval WHERE name = $1 AND ` + condition
	args := []any{name, owner, strconv.FormatInt(ttl.Milliseconds(), 10) + " ms"}
	if !t.transacts {
		return changed(t.ExecContext(ctx, statement, args...))
	}
	tx, err := t.BeginTx(ctx, nil)
	if err != nil {
		return false
	}
	defer tx.Rollback()
	return changed(tx.ExecContext(ctx, statement, args...)) && tx.Commit() == nil
}

func changed(result sql.Result, err error) bool {
	if err != nil {
		return false
	}
	n, _ := result.RowsAffected()
	return n > 0
}

func (t inTable) take(ctx context.Context, name, owner string, ttl time.Duration, wait bool) bool {
	const untilFree = `SELECT pg_sleep(extract(epoch FROM until - now())) FROM lease WHERE name = $1 AND until > now()`
	if wait {
		if _, err := t.ExecContext(ctx, untilFree, name); err != nil {
			return false
		}
	}
	return t.update(ctx, name, owner, ttl, "until <= now()")
}

func (t inTable) renew(ctx context.Context, name, owner string, ttl time.Duration) bool {
	return t.update(ctx, name, owner, ttl, "until > now() AND owner = $2")
}

func (t inTable) release(ctx context.Context, name, owner string) {
	t.update(ctx, name, owner, 0, "owner = $2")
}

func (t inTable) chat(ctx context.Context, topic string) bool {
	_, err := t.ExecContext(ctx, "SELECT '"+topic+"'")
	return err == nil
}
