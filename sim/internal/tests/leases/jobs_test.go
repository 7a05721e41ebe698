package leases

import (
	"context"
	"fmt"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/report"

	"pgregory.net/rapid"
)

// This file has the jobs that outlast their first lease. The length of a job must not change its margin, although the job
// may end during any trial. A request that ignores the deadline takes its timeout from the margin.

// A jobKind says how a job learns that its lease is over, and whether its requests care.
type jobKind struct{ hasHeartbeat, ignoresDeadline bool }

var jobKinds = []jobKind{{}, {hasHeartbeat: true}, {ignoresDeadline: true}, {hasHeartbeat: true, ignoresDeadline: true}}

// restsFor is how long a job waits between two requests.
const restsFor = 700 * time.Millisecond

func programWithJob(kind jobKind) *rapid.Generator[program] {
	return rapid.Custom(func(t *rapid.T) program {
		pr := programs.Draw(t, "program")
		drawn := pr.Leases[0]
		l := lease{
			Name: drawn.Name, TTL: drawn.TTL, RenewTo: drawn.TTL, Allowance: drawn.Allowance, Before: drawn.Before,
			Work: doesJob, Heartbeat: kind.hasHeartbeat, Timeout: milliseconds(t, "timeout of a renewal", 500, 1000),
			Job: drawn.TTL * time.Duration(rapid.IntRange(11, 50).Draw(t, "tenths of the ttl")) / 10,
		}
		if l.Heartbeat {
			l.Allowance = l.TTL - l.TTL/3 - l.Timeout
		}
		if kind.ignoresDeadline {
			l.Ignores = milliseconds(t, "timeout of a request", 800, 1500)
			l.Allowance += l.Ignores * time.Duration(rapid.IntRange(0, 1).Draw(t, "allows for that"))
		}
		l.RenewAllowance = l.Allowance
		if reachesRenewedDeadline := l.Job >= 2*l.TTL; reachesRenewedDeadline {
			l.RenewAllowance += milliseconds(t, "further allowance of a renewal", -100, 100)
		}
		pr.Leases = []lease{l}
		return pr
	})
}

// holdForJob does a job, and renews its lease meanwhile. It lets the lease expire afterwards.
func (l lease) holdForJob(p *sim.Process, k keeper, deadline time.Time) {
	if l.Heartbeat && time.Until(deadline) < l.Timeout { // its first renewal would end after the deadline
		return
	}
	defer p.Critical(l.Name)()
	held, stop := context.WithTimeout(p.Context(), l.Job)
	defer stop()
	go l.keepAlive(held, stop, deadline, func(ctx context.Context) bool { return k.renew(ctx, l.Name, p.Name(), l.RenewTo) })
	for l.Ignores > 0 && held.Err() == nil {
		ctx, cancel := context.WithTimeout(p.Context(), l.Ignores)
		k.chat(ctx, "pages")
		cancel()
		sleep(held, restsFor)
	}
	<-held.Done()
}

// keepAlive renews a lease until held is canceled, and calls lose when the lease is over.
func (l lease) keepAlive(held context.Context, lose func(), deadline time.Time, renew func(context.Context) bool) {
	validity := l.validity(l.RenewTo, l.RenewAllowance)
	if l.Heartbeat {
		for ok := true; ok && sleep(held, time.Until(deadline)-l.Timeout); {
			deadline, ok = l.ask(held, validity, renew)
		}
		lose()
		return
	}
	watchdog := time.AfterFunc(time.Until(deadline), lose)
	defer watchdog.Stop()
	for sleep(held, l.TTL/4) {
		if deadline, ok := l.ask(held, validity, renew); ok && watchdog.Stop() {
			watchdog.Reset(time.Until(deadline))
		}
	}
}

func TestMarginOfAJob(t *testing.T) {
	machines.Need(t)
	alone := places[:3] // each job of a peer would make a trial longer, and show no more
	for seed := range len(jobKinds) * max(1, *perPlace/5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			pr, at := programWithJob(jobKinds[seed%len(jobKinds)]).Example(seed), alone[seed%len(alone)]
			pr.MeetsRefuter = meetsRefuter(seed)
			plan, failure := measure(t, pr, at, at.optionsFor(t))
			if failure != nil {
				t.Fatalf("%+v\n%s", pr, report.Of(failure, "in the margin's search", nil))
			}
			compare(t, pr, at, plan)
		})
	}
}
