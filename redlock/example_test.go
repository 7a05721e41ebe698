package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"driftlock/redlock"
	"driftlock/redlock/memlock"

	"github.com/alicebob/miniredis/v2"
	"github.com/jonboulle/clockwork"
	"github.com/redis/go-redis/v9"
)

// A lock over three servers.
func Example() {
	ctx := context.Background()
	client1 := redis.NewClient(&redis.Options{Addr: "redis1:6379"})
	client2 := redis.NewClient(&redis.Options{Addr: "redis2:6379"})
	client3 := redis.NewClient(&redis.Options{Addr: "redis3:6379"})
	dl := redlock.NewDistributedLock([]*redlock.Lock{
		redlock.NewLock(client1), redlock.NewLock(client2), redlock.NewLock(client3),
	}, redlock.WithClockDriftFactor(0.01))
	token, err := dl.Acquire(ctx, "orders", 10*time.Second)
	if err != nil {
		return // errors.Is: ErrLockAlreadyHeld, ErrValidityExpired, ErrNoQuorum
	}
	defer dl.Release(ctx, "orders", token)
}

func ExampleNewLock() {
	server, err := miniredis.Run() // stands in for a real Redis
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer client.Close()

	lock := redlock.NewLock(client, redlock.WithNodeTimeout(time.Minute)) // a busy test machine is no outage
	defer lock.Close()

	ctx := context.Background()
	token, err := lock.Acquire(ctx, "nightly-report", time.Minute)
	fmt.Println(token.Valid(), err)
	fmt.Println(lock.Release(ctx, "nightly-report", token))
	// Output:
	// true <nil>
	// <nil>
}

// NewDistributedLock does not return an error. If its arguments are wrong, Err and every other method do.
func ExampleNewDistributedLock() {
	one := redis.NewClient(&redis.Options{Addr: "127.0.0.1:6379"})
	defer one.Close()
	dl := redlock.NewDistributedLock([]*redlock.Lock{redlock.NewLock(one), redlock.NewLock(one)})
	fmt.Println(dl.Err())
	_, err := dl.Acquire(context.Background(), "orders", time.Second)
	fmt.Println(errors.Is(err, redlock.ErrBadArgument))
	// Output:
	// redlock: bad argument: nodes 0 and 1 are the same server: 127.0.0.1:6379
	// true
}

func ExampleNew() {
	var nodes []redlock.Node
	for range 3 {
		server, err := miniredis.Run() // stands in for a real Redis
		if err != nil {
			log.Fatal(err)
		}
		defer server.Close()
		client := redis.NewClient(&redis.Options{Addr: server.Addr()})
		defer client.Close()
		nodes = append(nodes, redlock.RedisNode(client))
	}
	dl, err := redlock.New(nodes, redlock.WithMinValidity(5*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	defer dl.Close()
	_, err = dl.Acquire(context.Background(), "orders", 4*time.Second)
	fmt.Println(err)
	// Output:
	// redlock: bad argument: TTL 4s is too short; use at least 5.053s
}

func ExampleDo() {
	dl := memlock.New(redlock.WithFencing()) // the real lock, over a server in memory
	defer dl.Close()
	err := redlock.Do(context.Background(), dl, "orders", 10*time.Second, func(ctx context.Context, token redlock.Token) error {
		number, _ := token.Fence()
		// Claim the row before reading it, then read and write. Package fence has these statements.
		fmt.Printf("UPDATE … SET fence = %d WHERE fence <= %[1]d\n", number)
		fmt.Println("SELECT …")
		fmt.Println("UPDATE … WHERE fence <=", number)
		return ctx.Err() // nil for as long as the lock is held
	})
	fmt.Println(err)
	// Output:
	// UPDATE … SET fence = 1 WHERE fence <= 1
	// SELECT …
	// UPDATE … WHERE fence <= 1
	// <nil>
}

// The context of the work ends when the lock is lost, and its cause says why.
func ExampleWatch() {
	dl := memlock.New(redlock.WithMaxHold(200 * time.Millisecond)) // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	token, err := dl.Acquire(ctx, "orders", time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	defer dl.Release(ctx, "orders", token)

	held, stopWatching := redlock.Watch(ctx, dl, "orders", token, time.Minute)
	defer stopWatching()
	<-held.Done() // work that hangs
	fmt.Println(context.Cause(held))
	// Output: redlock: watch "orders": maximum hold reached: 200ms
}

func ExampleDistributedLock_TryAcquire() {
	dl := memlock.New() // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	token, _ := dl.TryAcquire(ctx, "orders", 10*time.Second)
	defer dl.Release(ctx, "orders", token)

	_, err := dl.TryAcquire(ctx, "orders", 10*time.Second)
	fmt.Println(errors.Is(err, redlock.ErrLockAlreadyHeld), errors.Is(err, redlock.ErrNoQuorum))
	// Output: true false
}

func ExampleDistributedLock_Extend() {
	dl := memlock.New() // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	token, _ := dl.Acquire(ctx, "orders", 10*time.Second)
	fmt.Println(dl.Extend(ctx, "orders", token, time.Minute), token.Remaining() > 50*time.Second)
	dl.Release(ctx, "orders", token)
	err := dl.Extend(ctx, "orders", token, time.Minute)
	fmt.Println(err)
	// Output:
	// <nil> true
	// redlock: extend "orders": lock not held: the token was released
}

// A leader loads its state again whenever somebody else may have led in between.
func ExampleDistributedLock_AcquireOrExtend() {
	dl := memlock.New() // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	var token redlock.Token
	for range 3 {
		var again bool
		var err error
		if token, again, err = dl.AcquireOrExtend(ctx, "leader", token, 10*time.Second); err != nil {
			log.Fatal(err)
		}
		fmt.Println("load the state:", again)
	}
	// Output:
	// load the state: true
	// load the state: false
	// load the state: false
}

func ExampleDistributedLock_Release() {
	clock := clockwork.NewFakeClock()
	dl := memlock.New(redlock.WithClock(clock)) // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	token, _ := dl.Acquire(ctx, "orders", 10*time.Second)
	clock.Advance(11 * time.Second) // the work took too long
	fmt.Println(errors.Is(dl.Release(ctx, "orders", token), redlock.ErrLockExpired))
	// Output: true
}

// One process hands its lock to another, which gets the text of the token.
func ExampleParseToken() {
	dl := memlock.New() // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	here, _ := dl.Acquire(ctx, "orders", 10*time.Second)

	there, err := redlock.ParseToken(here.String())
	fmt.Println(there.Valid(), err)
	err = dl.Extend(ctx, "orders", there, 10*time.Second)
	fmt.Println(there.Valid(), err)
	fmt.Println(dl.Release(ctx, "orders", there))
	// Output:
	// false <nil>
	// true <nil>
	// <nil>
}

// Five attempts in all, up to half a second apart.
func ExampleBackoff() {
	policy := redlock.Backoff(time.Millisecond, 500*time.Millisecond).Times(5)
	dl := memlock.New(redlock.WithRetry(policy)) // the real lock, over a server in memory
	defer dl.Close()
	ctx := context.Background()
	token, _ := dl.Acquire(ctx, "orders", time.Minute)
	defer dl.Release(ctx, "orders", token)
	_, err := dl.Acquire(ctx, "orders", time.Minute)
	fmt.Println(errors.Is(err, redlock.ErrLockAlreadyHeld))
	// Output: true
}

// This policy makes three attempts while somebody else holds the lock, but only one in an outage.
func ExampleRetryPolicy() {
	var policy redlock.RetryPolicy = func(n int, err error) (least, most time.Duration, again bool) {
		if errors.Is(err, redlock.ErrNoQuorum) {
			return 0, 0, false
		}
		return 20 * time.Millisecond, 40 * time.Millisecond, n < 3
	}
	dl := memlock.New(redlock.WithRetry(policy)) // the real lock, over a server in memory
	defer dl.Close()
	dl.Occupy("orders") // by another client
	_, err := dl.Acquire(context.Background(), "orders", time.Minute)
	fmt.Println(errors.Is(err, redlock.ErrLockAlreadyHeld))
	// Output: true
}

// A holder is paused until its lock has expired. The store has seen a higher fencing token by then, and refuses the
// late write.
func ExampleWithFencing() {
	ctx, fake := context.Background(), clockwork.NewFakeClock()
	lock := memlock.New(redlock.WithFencing(), redlock.WithClock(fake))
	defer lock.Close()

	var highest uint64 // kept by the store; package fence does this for SQL and HTTP
	write := func(who string, token redlock.Token) {
		number, _ := token.Fence()
		if number < highest {
			fmt.Println(who, "is refused")
			return
		}
		highest = number
		fmt.Println(who, "writes")
	}

	first, err := lock.Acquire(ctx, "orders", 10*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	fake.Advance(11 * time.Second) // the first holder is paused
	second, err := lock.Acquire(ctx, "orders", 10*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	write("the second holder", second)
	write("the first holder", first)
	// Output:
	// the second holder writes
	// the first holder is refused
}

// The schedulers of two replicas both call the job at 13:00, and only one of them runs it.
func ExampleOncePerTick() {
	lock := memlock.New() // in production, each replica has its own lock over the same servers
	defer lock.Close()
	report := func(context.Context, redlock.Token) error {
		fmt.Println("building the report")
		return nil
	}

	// OncePerTick reads the date from the clock in its context. Production code needs no such clock.
	oneOClock := time.Date(2030, time.March, 1, 13, 0, 0, 0, time.UTC)
	fake := clockwork.NewFakeClockAt(oneOClock)
	ctx, cancel := context.WithCancel(clockwork.AddToContext(context.Background(), fake))
	defer cancel()
	go func() { // a replica that finds its tick taken has two timers: its deadline, and the wait for its next try
		for fake.BlockUntilContext(ctx, 2) == nil {
			fake.Advance(time.Second)
		}
	}()

	for _, replica := range []string{"a", "b"} {
		ran, err := redlock.OncePerTick(ctx, lock, "report", time.Hour, report)
		fmt.Println("replica", replica, ran, err)
	}
	// Output:
	// building the report
	// replica a true <nil>
	// replica b false <nil>
}

func ExampleSlog() {
	logger := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == "took" || a.Key == "remaining" {
			return slog.Attr{}
		}
		return a
	}}))
	l := memlock.New(redlock.WithObserver(redlock.Slog(logger)))
	defer l.Close()
	token, err := l.Acquire(context.Background(), "orders", 10*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	l.Release(context.Background(), "orders", token)
	// Output:
	// level=DEBUG msg="lock attempted" key=orders attempt=1
	// level=DEBUG msg="lock granted" key=orders attempt=1
	// level=DEBUG msg="lock released" key=orders
}
