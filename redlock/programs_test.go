package redlock_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
)

var programs = flag.Int("programs", 30, "how many programs TestProgramsLeaveNoKey runs on three and on five servers")

// TestProgramsLeaveNoKey: a program that ends right after its last call leaves no key behind,
// although it never calls Close.
func TestProgramsLeaveNoKey(t *testing.T) {
	testkit.Thorough(t)
	const env = "DRIFTLOCK_TEST_PROGRAM"
	if args := strings.Fields(os.Getenv(env)); len(args) > 0 {
		program(args[0], args[1:])
		os.Exit(0)
	}
	t.Parallel()
	for _, n := range []int{3, 5} {
		t.Run(fmt.Sprint(n, " servers"), func(t *testing.T) {
			t.Parallel()
			addrs := addresses(startServers(t, n))
			clients := newClients(t, addrs)
			for i := range *programs {
				last := []string{"release", "do", "cancel"}[i%3]
				cmd := exec.Command(os.Args[0], "-test.run=^TestProgramsLeaveNoKey$")
				cmd.Env = append(os.Environ(), env+"="+last+" "+strings.Join(addrs, " "))
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%s: %v\n%s", last, err, out)
				}
				for _, c := range clients {
					if keys := c.Keys(t.Context(), "*").Val(); len(keys) > 0 {
						t.Errorf("a program that ended with %s left %q, and printed\n%s", last, keys, out)
						c.FlushAll(t.Context())
					}
				}
			}
		})
	}
}

// program locks once and returns.
func program(last string, addrs []string) {
	var locks []*redlock.Lock
	for _, addr := range addrs {
		locks = append(locks, redlock.NewLock(redis.NewClient(&redis.Options{Addr: addr})))
	}
	l := redlock.NewDistributedLock(locks, redlock.WithObserver(redlock.Slog(slog.Default())),
		redlock.WithNodeTimeout(30*time.Second)) // on a busy machine
	ctx := context.Background()
	switch last {
	case "do":
		redlock.Do(ctx, l, "k", time.Hour, func(context.Context, redlock.Token) error { return nil })
		return
	case "cancel":
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, rand.N(4*time.Millisecond))
		defer cancel()
	}
	if token, err := l.Acquire(ctx, "k", time.Hour); err == nil {
		l.Release(ctx, "k", token)
	}
}
