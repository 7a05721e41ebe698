// Package etcd runs an unmodified etcd server as a host, and tests the mutex of its client. There is no Redis.
package etcd

import (
	"net/url"
	"os"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simtest"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
)

func server(t *testing.T) sim.Option {
	wal.SegmentSizeBytes = 1 << 20 // each run leaves a segment on the real disk until the test ends, by default 64 MB
	return simtest.Host("etcd", func(p *sim.Process) {
		config := embed.NewConfig()
		config.Dir = p.Shared("disk", func() any { return t.TempDir() }).(string)
		config.UnsafeNoFsync, config.ZapLoggerBuilder = true, embed.NewZapLoggerBuilder(zap.NewNop())
		config.ListenClientUrls = []url.URL{{Scheme: "http", Host: "0.0.0.0:2379"}}
		config.AdvertiseClientUrls = []url.URL{{Scheme: "http", Host: "etcd:2379"}}
		etcd, err := embed.StartEtcd(config)
		if err != nil {
			p.Fatalf("etcd did not start: %v", err)
			return
		}
		defer etcd.Close()
		<-p.Context().Done()
	})
}

// worksAlone works for some time under a mutex whose lease has a TTL in seconds.
func worksAlone(t *testing.T, ttl int, work time.Duration, options ...sim.Option) {
	simtest.RequireMachines(t)
	simtest.Check(t, sim.Service().Nodes(0, 0).Durable(), func(p *sim.Process) {
		config := clientv3.Config{Endpoints: []string{"etcd:2379"}, Context: p.Context(), Logger: zap.NewNop()}
		client, err := clientv3.New(config)
		if err != nil {
			return
		}
		defer client.Close()
		session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl))
		if err != nil {
			return
		}
		defer session.Close()
		mutex := concurrency.NewMutex(session, "/lock")
		if mutex.Lock(p.Context()) != nil {
			return
		}
		defer mutex.Unlock(p.Context())
		defer p.Critical("work")()
		p.Sleep(work)
	}, append(options, server(t))...)
}

// A holder that is cut off from etcd works on after its lease has ended.
//
// To see the report: FAIL=1 go tool replay test -run 'TestWorkOutlastsLease$' -rapid.seed=1 -rapid.nofailfile
func TestWorkOutlastsLease(t *testing.T) {
	if os.Getenv("FAIL") == "" {
		t.Skip("it is meant to fail: set FAIL=1 to see the report")
	}
	worksAlone(t, 10, 20*time.Second)
}

// No lease ends within a run, so there is no margin to measure. The simulator cannot take away a lock in etcd, but
// TestWorkOutlastsLease shows that this workload can fail.
func TestLeaseOutlastsRun(t *testing.T) {
	worksAlone(t, 3600, 2*time.Second, simtest.AllowWarnings("no-margin:work"), simtest.Control(false))
}
