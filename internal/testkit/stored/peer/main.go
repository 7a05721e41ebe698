// Command peer makes one call of the lock and prints the result. The tests build it against a release and against
// the working tree, and let the two share a store.
//
//	peer redis|sqlite ADDRESS acquire|tick KEY
//	peer redis|sqlite ADDRESS takeover KEY TOKEN
//	peer sqlite FILE write KEY FENCING_TOKEN
//
// SQLite needs the build tag sqlite.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"

	"driftlock/redlock"
	"driftlock/redlock/dialect"
	"driftlock/redlock/fence"
	"driftlock/redlock/sqlnode"
)

func main() {
	ctx := context.Background()
	store, address, call, key := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	nodes := []redlock.Node{open(ctx, store, address)}
	lock := must(redlock.New(nodes, redlock.WithFencing(), redlock.WithNodeTimeout(5*time.Second)))
	switch call {
	case "acquire":
		token, err := lock.TryAcquire(ctx, key, time.Hour)
		if errors.Is(err, redlock.ErrLockAlreadyHeld) {
			fmt.Print("held")
			return
		}
		check(err)
		number, _ := token.Fence()
		fmt.Printf("%s %d", token, number)
	case "takeover":
		token := must(redlock.ParseToken(os.Args[5]))
		check(lock.Extend(ctx, key, token, time.Hour))
		check(lock.Release(ctx, key, token))
	case "tick":
		ctx = clockwork.AddToContext(ctx, sameTick{clockwork.NewRealClock()})
		job := func(context.Context, redlock.Token) error { return nil }
		fmt.Print(must(redlock.OncePerTick(ctx, lock, key, time.Hour, job)))
	case "write":
		fmt.Print(write(ctx, address, key, must(strconv.ParseUint(os.Args[5], 10, 64))))
	default:
		log.Fatalf("no such call: %s", call)
	}
}

// sameTick is a clock by which all calls fall into one tick.
type sameTick struct{ clockwork.Clock }

func (sameTick) Now() time.Time { return time.Date(2026, 1, 1, 7, 0, 0, 0, time.UTC) }

func open(ctx context.Context, store, address string) redlock.Node {
	if store == "redis" {
		return redlock.RedisNode(redis.NewClient(&redis.Options{Addr: address}))
	}
	node := must(sqlnode.New("db", must(sql.Open("sqlite", address)), dialect.SQLite))
	check(node.Create(ctx))
	return node
}

// write reports whether a ledger admits a fencing token.
func write(ctx context.Context, file, resource string, token uint64) bool {
	db := must(sql.Open("sqlite", file))
	ledger := fence.Ledger{Dialect: dialect.SQLite, Table: "fence"}
	must(db.ExecContext(ctx, must(ledger.Schema())))
	err := ledger.Do(ctx, db, resource, token, func(*sql.Tx) error { return nil })
	if errors.Is(err, fence.ErrStale) {
		return false
	}
	check(err)
	return true
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
