package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"driftlock/redlock"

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

// startMiniRedis starts n Redis servers inside this process.
func startMiniRedis(n int) (clients []redis.UniversalClient, stop func()) {
	var stops []func()
	for range n {
		s, err := miniredis.Run()
		if err != nil {
			log.Fatal(err)
		}
		c := redis.NewClient(&redis.Options{Addr: s.Addr()})
		c.Ping(context.Background()) // in go-redis 9.17, the first handshake races with a probe
		clients = append(clients, c)
		stops = append(stops, func() { c.Close(); s.Close() })
	}
	return clients, func() {
		for _, stop := range stops {
			stop()
		}
	}
}

// newExample returns a lock over five such servers.
func newExample(opts ...redlock.Option) (dl *redlock.DistributedLock, stop func()) {
	clients, stopServers := startMiniRedis(5)
	var locks []*redlock.Lock
	for _, c := range clients {
		locks = append(locks, redlock.NewLock(c))
	}
	dl = redlock.NewDistributedLock(locks, opts...)
	return dl, func() { dl.Close(); stopServers() }
}

func ExampleNewLock() {
	clients, stop := startMiniRedis(1)
	defer stop()
	lock := redlock.NewLock(clients[0])
	defer lock.Close()

	ctx := context.Background()
	token, err := lock.Acquire(ctx, "nightly-report", time.Minute)
	fmt.Println(token.Valid(), err)
	fmt.Println(lock.Release(ctx, "nightly-report", token))
	// Output:
	// true <nil>
	// <nil>
}

// NewDistributedLock returns no error. Err does, and every call.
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
	clients, stop := startMiniRedis(3)
	defer stop()
	var nodes []redlock.Node
	for _, c := range clients {
		nodes = append(nodes, redlock.RedisNode(c))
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
	dl, stop := newExample(redlock.WithFencing())
	defer stop()
	err := redlock.Do(context.Background(), dl, "orders", 10*time.Second, func(ctx context.Context, token redlock.Token) error {
		fence, _ := token.Fence()
		// Claim the row before reading it, then read and write. Package fence has these statements.
		fmt.Printf("UPDATE … SET fence = %d WHERE fence <= %[1]d\n", fence)
		fmt.Println("SELECT …")
		fmt.Println("UPDATE … WHERE fence <=", fence)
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
	dl, stop := newExample(redlock.WithMaxHold(200 * time.Millisecond))
	defer stop()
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
	dl, stop := newExample()
	defer stop()
	ctx := context.Background()
	token, _ := dl.TryAcquire(ctx, "orders", 10*time.Second)
	defer dl.Release(ctx, "orders", token)

	_, err := dl.TryAcquire(ctx, "orders", 10*time.Second)
	fmt.Println(errors.Is(err, redlock.ErrLockAlreadyHeld), errors.Is(err, redlock.ErrNoQuorum))
	// Output: true false
}

func ExampleDistributedLock_Extend() {
	dl, stop := newExample()
	defer stop()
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
	dl, stop := newExample()
	defer stop()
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
	dl, stop := newExample(redlock.WithClock(clock))
	defer stop()
	ctx := context.Background()
	token, _ := dl.Acquire(ctx, "orders", 10*time.Second)
	clock.Advance(11 * time.Second) // the work took too long
	fmt.Println(errors.Is(dl.Release(ctx, "orders", token), redlock.ErrLockExpired))
	// Output: true
}

// One process hands its lock to another, which gets the text of the token.
func ExampleParseToken() {
	dl, stop := newExample()
	defer stop()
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
	dl, stop := newExample(redlock.WithRetry(redlock.Backoff(time.Millisecond, 500*time.Millisecond).Times(5)))
	defer stop()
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
	dl, stop := newExample(redlock.WithRetry(policy))
	defer stop()
	fmt.Println(dl.Err())
	// Output: <nil>
}

type printer struct{}

func (printer) Observe(_ context.Context, e redlock.Event) { fmt.Println(e.Kind, e.Key, e.Err) }

func ExampleWithObserver() {
	dl, stop := newExample(redlock.WithObserver(printer{}))
	defer stop()
	ctx := context.Background()
	token, _ := dl.Acquire(ctx, "orders", time.Minute)
	dl.Release(ctx, "orders", token)
	// Output:
	// attempted orders <nil>
	// granted orders <nil>
	// released orders <nil>
}
