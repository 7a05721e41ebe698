package locks

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// These tests confirm failures of the table on a real server, in real time.

// A slowLink is a proxy that holds some requests back until deliver is called.
type slowLink struct {
	address string
	holds   func(request []byte) bool
	open    context.Context
	deliver context.CancelFunc
}

func newSlowLink(t *testing.T, server string, holds func(request []byte) bool) *slowLink {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	link := &slowLink{address: listener.Addr().String(), holds: holds}
	link.open, link.deliver = context.WithCancel(t.Context())
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go link.serve(client, server)
		}
	}()
	return link
}

func (l *slowLink) serve(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	go io.Copy(client, server)
	for buffer := make([]byte, 1<<16); ; {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		if l.holds(buffer[:n]) {
			<-l.open.Done()
		}
		server.Write(buffer[:n])
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRedsyncLateCleanUpOnRealRedis(t *testing.T) {
	testkit.Long(t)
	server := testservers.New(t, testservers.Redis)
	mutexAt := func(address string) *redsync.Mutex {
		client := redis.NewClient(&redis.Options{Addr: address})
		t.Cleanup(func() { client.Close() })
		return redsync.New(goredis.NewPool(client)).NewMutex("job", redsync.WithExpiry(time.Minute))
	}
	first, rival := mutexAt(server.Addr), mutexAt(server.Addr)
	must(t, first.Lock())
	var hasHeld atomic.Bool
	link := newSlowLink(t, server.Addr, func(request []byte) bool {
		isFirstCleanUp := bytes.Contains(request, []byte("evalsha")) && !hasHeld.Swap(true)
		if isFirstCleanUp {
			first.Unlock()
		}
		return isFirstCleanUp
	})
	holder := mutexAt(link.address)
	must(t, holder.Lock())
	if rival.TryLock() == nil {
		t.Fatal("the rival has the lock before the clean-up has arrived")
	}
	link.deliver()
	must(t, rival.Lock())
	if time.Now().After(holder.Until()) {
		t.Error("the rival has got the lock only after the holder's deadline")
	}
}

func TestRedsyncWaitsForSilentServerOnRealRedis(t *testing.T) {
	testkit.Long(t)
	poolAt := func(address string) redsyncredis.Pool {
		client := redis.NewClient(&redis.Options{Addr: address})
		t.Cleanup(func() { client.Close() })
		return goredis.NewPool(client)
	}
	newServer := func() string { return testservers.New(t, testservers.Redis).Addr }
	isExtension := func(request []byte) bool { return bytes.Contains(request, []byte("evalsha")) }
	silent := newSlowLink(t, newServer(), isExtension)
	locks := redsync.New(poolAt(silent.address), poolAt(newServer()), poolAt(newServer()))
	for _, failsFast := range []bool{false, true} {
		mutex := locks.NewMutex(fmt.Sprint("job-", failsFast), redsync.WithExpiry(5*time.Second), redsync.WithFailFast(failsFast))
		must(t, mutex.Lock())
		if isExtended, err := mutex.Extend(); isExtended != failsFast {
			t.Errorf("with WithFailFast(%v), Extend returns %v, %v", failsFast, isExtended, err)
		}
	}
}

func TestRueidislockLateNoticeOnRealRedis(t *testing.T) {
	testkit.Long(t)
	const ttl = 5 * time.Second
	server := testservers.New(t, testservers.Redis)
	var isCutOff atomic.Bool
	link := newSlowLink(t, server.Addr, func([]byte) bool { return isCutOff.Load() })
	lockAt := func(address string) context.Context {
		locker, err := newRueidisLocker(address, ttl)
		must(t, err)
		t.Cleanup(locker.Close)
		for began := time.Now(); time.Since(began) < 4*ttl; time.Sleep(20 * time.Millisecond) {
			if held, _, err := locker.TryWithContext(t.Context(), "job"); err == nil {
				return held
			}
		}
		t.Fatal("the lock is not granted")
		return nil
	}
	held := lockAt(link.address)
	isCutOff.Store(true)
	lockAt(server.Addr)
	if held.Err() != nil {
		t.Fatal("the holder's context has ended before the rival's grant")
	}
	granted := time.Now()
	<-held.Done()
	t.Log("both held the lock for", time.Since(granted))
}
