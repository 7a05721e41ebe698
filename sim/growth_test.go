package sim_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
)

// BenchmarkGrowth reports how many times as long a run and its verdict take with ten times the clients, or ten times the
// duration. Linear growth is 10.
func BenchmarkGrowth(b *testing.B) {
	locks := []struct {
		name  string
		write func(p *sim.Process, key string)
	}{{"redlock", writeUnderRedlock}, {"holds", writeUnderHolds}}
	keys := []struct {
		name string
		next func(*sim.Process) string
	}{
		{"own-key", (*sim.Process).Name},
		{"new-keys", func(p *sim.Process) string { return fmt.Sprint(p.Name(), ":", p.TrueTime()) }},
	}
	for _, lock := range locks {
		for _, key := range keys {
			work := func(p *sim.Process) {
				for p.Sleep(2*time.Second) == nil {
					lock.write(p, key.next(p))
				}
			}
			b.Run(lock.name+"/"+key.name, func(b *testing.B) {
				var base, wide, long float64
				for b.Loop() {
					base += secondsOfRun(b, 3, 6*time.Minute, work)
					wide += secondsOfRun(b, 30, 6*time.Minute, work)
					long += secondsOfRun(b, 3, time.Hour, work)
				}
				b.ReportMetric(wide/base, "x/10x-clients")
				b.ReportMetric(long/base, "x/10x-duration")
			})
		}
	}
}

func writeUnderRedlock(p *sim.Process, key string) {
	redlock.Do(p.Context(), p.Lock(), key, 10*time.Second, func(ctx context.Context, _ redlock.Token) error {
		return p.Resource(key).Write(ctx)
	})
}

func writeUnderHolds(p *sim.Process, key string) {
	p.Holds(key, p.Clock().Now().Add(time.Second))
	p.Resource(key).Write(p.Context())
	p.Drops(key)
}

func secondsOfRun(b *testing.B, clients int, duration time.Duration, work sim.Workload) float64 {
	sc := scenario.Plain(clients, 3)
	sc.Until = clock.Duration(duration)
	began := time.Now()
	h, err := sim.Run(sc, sim.Do(work))
	if err != nil {
		b.Fatal(err)
	}
	if v := sim.Check(h); !v.OK() || len(v.Leases) < clients {
		b.Fatalf("%d leases: %v", len(v.Leases), v.Err())
	}
	return time.Since(began).Seconds()
}
