package leases

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// This file has jobs whose lease is in Redis, and whose work goes to another host.

// A hostJob runs under redlock.Do with a TTL of 12 s, so its deadline comes 122 ms before its key expires.
type hostJob struct {
	dial     func(*sim.Process) keeper
	rounds   int
	timeouts []time.Duration // of the one or two requests in a round. The job stops at the first error
	obeys    bool            // the requests take the lock's context
}

func (j hostJob) run(p *sim.Process) {
	host := j.dial(p)
	_ = redlock.Do(p.Context(), p.Lock(), "lock", 12*time.Second, func(held context.Context, _ redlock.Token) error {
		if held.Err() != nil {
			return nil
		}
		defer p.Critical("job")()
		parent := p.Context()
		if j.obeys {
			parent = held
		}
		ask := func(timeout time.Duration) bool {
			ctx, cancel := context.WithTimeout(parent, timeout)
			defer cancel()
			return host.chat(ctx, "part")
		}
		for range j.rounds {
			if !ask(j.timeouts[0]) || !sleep(held, restsFor) {
				break
			}
			if len(j.timeouts) > 1 && (!ask(j.timeouts[1]) || !sleep(held, restsFor)) {
				break
			}
		}
		return nil
	})
}

// storage is a host that keeps no lease. Only its method chat may be called.
type storage struct{ keeper }

func dialStorage(*sim.Process) keeper { return storage{} }

func (storage) chat(ctx context.Context, topic string) bool {
	request, _ := http.NewRequestWithContext(ctx, "PUT", "http://storage/"+topic, nil)
	reply, err := http.DefaultClient.Do(request)
	return err == nil && reply.Body.Close() == nil
}

var storageHost = simtest.HTTPHost("storage", func(*sim.Process) http.Handler {
	return http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
})

func (j hostJob) hasMargin(t *testing.T, want time.Duration, options ...sim.Option) {
	t.Helper()
	jobHasMargin(t, j.run, want, options...)
}

func jobHasMargin(t *testing.T, job sim.Workload, want time.Duration, options ...sim.Option) {
	t.Helper()
	m := simtest.Margins(t, sim.Service().Drift(0).TTL(12*time.Second), job, options...)[0]
	if m.Value == nil || m.Reason != "" || (time.Duration(*m.Value)-want).Abs() > tolerance {
		t.Errorf("the margin is %v, want %v", m, want)
	}
}

const marginOfLock = 122 * time.Millisecond

func TestMarginCountsUploads(t *testing.T) {
	machines.Need(t)
	const timeout = 3 * time.Second
	for name, c := range map[string]struct {
		job  hostJob
		want time.Duration
	}{
		"many":             {hostJob{rounds: 30, timeouts: []time.Duration{timeout}}, marginOfLock - timeout},
		"one":              {hostJob{rounds: 1, timeouts: []time.Duration{timeout}}, marginOfLock - timeout},
		"one of two":       {hostJob{rounds: 15, timeouts: []time.Duration{time.Second, timeout}}, marginOfLock - timeout},
		"with the context": {hostJob{rounds: 30, timeouts: []time.Duration{timeout}, obeys: true}, marginOfLock},
	} {
		t.Run(name, func(t *testing.T) {
			c.job.dial = dialStorage
			c.job.hasMargin(t, c.want, storageHost)
		})
	}
}

func TestMarginCountsQueries(t *testing.T) {
	machines.Need(t)
	options := placeNamed("table").optionsFor(t)
	dial := func(p *sim.Process) keeper { return dialTable(p, false) }
	job := hostJob{dial: dial, rounds: 8, timeouts: []time.Duration{3 * time.Second}}
	job.hasMargin(t, marginOfLock-3*time.Second, options...)
	job.obeys = true
	job.hasMargin(t, marginOfLock, options...)
}

// uploadsParts trusts the grant of a key of 12 s for only 7 s, and each renewal for 11 s, so its least margin follows a renewal.
// It uploads numbered parts with a timeout of 2 s that ignores the deadline, and stops at its first error.
func uploadsParts(rest time.Duration) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		held, stop := context.WithCancel(p.Context())
		defer stop()
		deadline := time.AfterFunc(7*time.Second, stop)
		defer deadline.Stop()
		if !rdb.SetNX(held, "lock", p.Client(), 12*time.Second).Val() || held.Err() != nil {
			return
		}
		go func() {
			for sleep(held, 3*time.Second) {
				sent := time.Now()
				if rdb.PExpire(held, "lock", 12*time.Second).Val() {
					deadline.Reset(11*time.Second - time.Since(sent))
				}
			}
		}()
		defer p.Critical("job")()
		for part := range 8 {
			ctx, cancel := context.WithTimeout(p.Context(), 2*time.Second)
			isUploaded := storage{}.chat(ctx, fmt.Sprint("part/", part))
			cancel()
			if !isUploaded || !sleep(held, rest) {
				return
			}
		}
	}
}

func TestMarginCountsUploadsAfterARenewal(t *testing.T) {
	machines.Need(t)
	// With the longer rest, an upload reaches the deadline only if a reply before the renewal is late too.
	for _, rest := range []time.Duration{2100 * time.Millisecond, 5300 * time.Millisecond} {
		t.Run(rest.String(), func(t *testing.T) { jobHasMargin(t, uploadsParts(rest), -time.Second, storageHost) })
	}
}
