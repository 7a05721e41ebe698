package redlock_test

// Servers on other machines, which need no sign of a restart.

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/testservers"
	"driftlock/redlock"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// remoteAddr is reserved for documentation. No test dials it, because each client with this address has dialTo.
const remoteAddr = "192.0.2.1:6379"

// dialTo returns a dialer that leads to s, whatever the address.
func dialTo(s *testservers.Server) func(ctx context.Context, _, _ string) (net.Conn, error) {
	addr := s.Addr // a restart writes that field, perhaps during a dial
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
}

// elsewhere returns a client to which s seems to be on another machine.
func elsewhere(t *testing.T, s *testservers.Server) *redis.Client {
	return newClient(t, remoteAddr, func(o *redis.Options) {
		o.Dialer = dialTo(s)
		o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	})
}

// lockOnAll returns a lock that shares nothing with any other, like that of a new process.
func lockOnAll(
	t *testing.T, servers []*testservers.Server, connect func(*testing.T, *testservers.Server) redis.UniversalClient, opts ...redlock.Option,
) *redlock.DistributedLock {
	var locks []*redlock.Lock
	for _, s := range servers {
		locks = append(locks, lockOn(t, connect(t, s)))
	}
	l := redlock.NewDistributedLock(locks, append(opts, patient)...)
	t.Cleanup(func() { l.Close() })
	return l
}

func remotely(t *testing.T, s *testservers.Server) redis.UniversalClient { return elsewhere(t, s) }

func throughCluster(t *testing.T, s *testservers.Server) redis.UniversalClient {
	c := redis.NewClusterClient(&redis.ClusterOptions{
		ClusterSlots:             allSlotsAt(remoteAddr),
		Dialer:                   dialTo(s),
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	t.Cleanup(func() { c.Close() })
	return c
}

func throughSentinel(t *testing.T, s *testservers.Server) redis.UniversalClient {
	sentinel := startServers(t, 1, testservers.AsSentinel)[0]
	host, port, _ := net.SplitHostPort(s.Addr)
	wantError(t, newClient(t, sentinel.Addr).Do(t.Context(), "sentinel", "monitor", "m", host, port, 1).Err())
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "m", SentinelAddrs: []string{sentinel.Addr}})
	t.Cleanup(func() { c.Close() })
	return c
}

func TestNewProcessGetsNoKeyThatACrashHasLost(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	for name, c := range map[string]struct {
		servers, crashed int // the others stay down
		connect          func(*testing.T, *testservers.Server) redis.UniversalClient
	}{
		"the only server":               {1, 1, remotely},
		"all of three":                  {3, 3, remotely},
		"two, while the third is down":  {3, 2, remotely},
		"a shard of a cluster":          {1, 1, throughCluster},
		"the primary behind a Sentinel": {1, 1, throughSentinel},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := startServers(t, c.servers)
			holder := lockOnAll(t, servers, c.connect, redlock.WithRestartWait(0))
			rival := lockOnAll(t, servers, c.connect)
			_, err := holder.Acquire(t.Context(), "k", time.Hour)
			wantError(t, err)
			for _, s := range servers[c.crashed:] {
				s.Kill()
			}
			for _, s := range servers[:c.crashed] {
				crash(t, s)
			}
			if _, err := rival.TryAcquire(t.Context(), "k", time.Hour); !isRestartWait(err) {
				t.Errorf("the rival's result is %v", err)
			}
		})
	}
}

// Its answer would have been the only sign of the restart.
func TestNewLockDoesNotNeedItsOldServer(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*fakeNode){"slow": slow(1500 * ms), "frozen": hang, "down": down} {
		inBubble(t, func(t *testing.T) {
			nodes := newFakeNodes(3)
			nodes.set(fault, 2)
			first, second := newRestartedNode(), newRestartedNode()
			first.fakeNode, second.fakeNode = nodes[0], nodes[1]
			l := lockOver(t, []redlock.Node{first, second, nodes[2]})
			began := time.Now()
			_, err := l.Acquire(t.Context(), "k", 10*time.Second)
			if took := time.Since(began); err != nil || took < 10*time.Second || took > 12*time.Second {
				t.Errorf("the third server is %s: %v after %v", name, err, took)
			}
		})
	}
}

func TestOnlyALocalServerGrantsAtOnce(t *testing.T) {
	testkit.Unix(t)
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	servers := append(startServers(t, 1, "--unixsocket", socket), startServers(t, 2)...)
	s := servers[0]
	wantWait(t, lockOn(t, elsewhere(t, s)), "remote", true)
	wantWait(t, lockOn(t, wrapper{newClient(t, s.Addr)}), "a wrapper that hides the address", true)
	onlyDialer := newClient(t, "", func(o *redis.Options) { o.Dialer = dialTo(s) })
	wantWait(t, lockOn(t, onlyDialer), "a dialer without an address", true)
	wantWait(t, lockOn(t, embeddingClient{newClient(t, s.Addr)}), "a wrapper that shows it", false)
	wantWait(t, lockOn(t, newClient(t, s.Addr)), "loopback", false)
	wantWait(t, lockOn(t, newClient(t, socket)), "a Unix socket", false)
	servers[2].Kill()
	wantWait(t, newRedisLock(t, addresses(servers), patient), "one of three is down", false)
}
