package leases

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/sim/tune/grid"
)

// This file has jobs that ask for their lease on a schedule.

// A job is due each minute, and its lease of 30 s lacks 100 ms. The wait for the next minute is no margin.
func TestRivalOnSchedule(t *testing.T) {
	machines.Need(t)
	const drift = 5000 * clock.PPM
	l := lease{Name: "backup", TTL: 30 * time.Second, Allowance: 200 * time.Millisecond, Work: untilDeadline, Schedule: time.Minute}
	workload := program{Leases: []lease{l}}.workload(placeNamed("key"))
	want := l.margin(0.995, 1.005, 0)
	twoRoles := func(p *sim.Process) {
		if p.Client() == "c1" {
			l.run(p, dialRedis(p, false))
		} else {
			workload(p)
		}
	}
	sp := sim.Service().Drift(drift)
	for name, m := range map[string]grid.Margin{
		"usual":             simtest.Margins(t, sp, workload)[0],
		"skew":              simtest.Margins(t, sp.Skew(2*time.Second), workload)[0],
		"skew, two clients": simtest.Margins(t, sp.Skew(2*time.Second).Clients(2, 2), workload)[0],
		"two roles":         simtest.Margins(t, sp.Clients(2, 2), twoRoles)[0],
		"each minute, with pauses of less": simtest.Margins(t, sp.Pauses(time.Millisecond, 45*time.Second), func(p *sim.Process) {
			for k := dialRedis(p, false); p.Context().Err() == nil; {
				l.run(p, k)
			}
		})[0],
	} {
		if m.Value == nil || m.AtMost || (time.Duration(*m.Value)-want).Abs() > tolerance {
			t.Errorf("%s: want %v, got %v", name, want, m)
		}
	}
	s := search.New(judge.New(judge.Case{Test: t, Workload: world.WorkloadOf(sim.Do(workload)), Options: []sim.Option{simtest.InBubble(t)}}), space.Space(sp.Without("silence")), search.Config{})
	defer s.Judge().Close()
	if o := searchtest.Aim(s); o == nil || o.Violation == nil {
		t.Errorf("no aimed run has two holders: %v", o)
	}
	shortPauses := sp.Pauses(time.Millisecond, 30200*time.Millisecond)
	m := simtest.Margins(t, shortPauses, workload)[0]
	if m.AtLeast(0) || !strings.Contains(m.Reason, "schedule") {
		t.Errorf("with pauses that are too short for the rival, the margin is %v: %s", m, m.Reason)
	}
	l.Schedule = 5 * time.Second // as that reason advises
	m = simtest.Margins(t, shortPauses, program{Leases: []lease{l}}.workload(placeNamed("key")))[0]
	if m.Value == nil || m.AtMost || (time.Duration(*m.Value)-want).Abs() > tolerance {
		t.Errorf("with a short schedule: want %v, got %v", want, m)
	}
}

// The first job is due after the faults of a run for a lease of 3 s, so it needs a longer Length.
func TestScheduleBeyondTheRun(t *testing.T) {
	machines.Need(t)
	l := lease{Name: "backup", TTL: 3 * time.Second, Allowance: 200 * time.Millisecond, Work: untilDeadline, Schedule: time.Minute}
	workload := program{Leases: []lease{l}}.workload(placeNamed("key"))
	sp := sim.Service().Drift(0).TTL(l.TTL)
	if m := simtest.Margins(t, sp, workload, simtest.AllowWarnings("no-margin"))[0]; !strings.Contains(m.Reason, "no client does it early") {
		t.Errorf("without a Length: %v", m)
	}
	m := simtest.Margins(t, sp.Length(5*time.Minute), workload)[0]
	if m.Value == nil || (time.Duration(*m.Value)-l.Allowance).Abs() > tolerance {
		t.Errorf("want %v, got %v", l.Allowance, m)
	}
}

// The lease is over long before the other client's job is due, and no pause brings a request forward.
func TestRivalWithAnotherSchedule(t *testing.T) {
	machines.Need(t)
	for _, polls := range []time.Duration{0, 170 * time.Millisecond} {
		m := simtest.Margins(t, sim.Service().Clients(2, 2), func(p *sim.Process) {
			l := lease{Name: "backup", TTL: 8 * time.Second, Work: untilDeadline, Schedule: 5 * time.Second, PollsSchedule: polls}
			if p.Client() == "c2" {
				l.Schedule, l.Allowance = 18*time.Second, time.Second
			}
			l.run(p, dialRedis(p, false))
		})[0]
		if m.AtLeast(0) {
			t.Errorf("c1 has no allowance, and polls every %v, but the margin is %v", polls, m)
		}
	}
}

// The rival's second request comes at the same time whenever the rival starts, but it has no schedule.
func TestRivalThatSleepsUntilExpiry(t *testing.T) {
	machines.Need(t)
	const ttl, allowance = 10 * time.Second, 200 * time.Millisecond
	m := simtest.Margins(t, sim.Service().Drift(0), func(p *sim.Process) {
		ctx, rdb := p.Context(), simredis.Client(p, "A")
		sleep(ctx, 50*time.Millisecond)
		asked := time.Now()
		granted := rdb.SetNX(ctx, "lock", p.Name(), ttl).Val()
		for !granted && sleep(ctx, rdb.PTTL(ctx, "lock").Val()+2*time.Millisecond) {
			asked = time.Now()
			granted = rdb.SetNX(ctx, "lock", p.Name(), ttl).Val()
		}
		if left := ttl - allowance - time.Since(asked); granted && left > 0 {
			defer p.Critical("backup")()
			sleep(ctx, left)
		}
	})[0]
	if m.Value == nil || m.AtMost || (time.Duration(*m.Value)-allowance).Abs() > tolerance {
		t.Errorf("want %v, got %v", allowance, m)
	}
}

// scheduleVariants are changes of a cron job that leave its margin as it is.
var scheduleVariants = []struct {
	name  string
	apply func(*lease, *place)
}{
	{"the clients use different URLs", func(_ *lease, at *place) {
		at.dial = func(p *sim.Process, _ program) keeper {
			if p.Client() == "c1" {
				return overHTTP{"leases/beta"}
			}
			return overHTTP{"leases"}
		}
	}},
	{"a heartbeat is due with the job", func(l *lease, at *place) {
		at.dial = func(p *sim.Process, _ program) keeper {
			k := overHTTP{"leases"}
			go func() {
				next := time.Now().Add(-20 * time.Microsecond) // so it is sent first
				for n := 0; n < 8 && sleep(p.Context(), time.Until(next)); n++ {
					k.chat(p.Context(), "heartbeat")
					next = next.Add(l.TTL / 2)
				}
			}()
			return k
		}
	}},
	{"the scheduler polls its clock", func(l *lease, _ *place) { l.PollsSchedule = 170 * time.Millisecond }},
}

// versionedGrantor also answers under /beta.
func versionedGrantor(p *sim.Process) http.Handler {
	grantor := newGrantor(p)
	mux := http.NewServeMux()
	mux.Handle("/", grantor)
	mux.Handle("/beta/", http.StripPrefix("/beta", grantor))
	return mux
}

func TestScheduleInEachVariant(t *testing.T) {
	machines.Need(t)
	for _, variant := range scheduleVariants {
		t.Run(variant.name, func(t *testing.T) {
			for seed := range 20 {
				if !testkit.IsLong() && seed != 3 && seed != 9 { // a quick run has a request that is refused, and one that blocks
					continue
				}
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					pr, at := programIn(onSchedule).Example(seed), placeNamed("host")
					clients := 2 + seed/5%2
					at.space = at.space.Clients(clients, clients)
					variant.apply(&pr.Leases[0], &at)
					plan, failure := measure(t, pr, at, []sim.Option{simtest.HTTPHost("leases", versionedGrantor)})
					if failure != nil {
						t.Fatalf("%+v\n%s", pr, report.Of(failure, "in the margin's search", nil))
					}
					compare(t, pr, at, plan)
				})
			}
		})
	}
}
