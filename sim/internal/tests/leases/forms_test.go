package leases

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/report"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// This file has the forms in which services take their leases.

type form string

const (
	inBackground form = ""
	inHandler    form = "in a handler, behind a load balancer"
	forOneUser   form = "in a handler, for one user"
	besideUsers  form = "in the background, beside users"
	withRoles    form = "the last client has other code, and less allowance"
	afterWait    form = "the grant waits for its first job"
	onSchedule   form = "a cron job, whose period may be longer than its lease"
)

var forms = []form{inBackground, inHandler, forOneUser, besideUsers, withRoles, afterWait, onSchedule}

func (f form) options() []sim.Option {
	users := map[form]int{inHandler: 2, forOneUser: 1, besideUsers: 1}[f]
	if users == 0 {
		return nil
	}
	return []sim.Option{simtest.LoadBalancer("shop:8080"), simtest.Users(users, func(p *sim.Process) {
		client := http.Client{Timeout: 5 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
		for n := 0; n < 2 && sleep(p.Context(), 1400*time.Millisecond); n++ {
			_, _ = client.Head("http://shop:8080/") // it may fail
		}
	})}
}

// holdLeases runs the leases of a program in its form.
func (pr program) holdLeases(p *sim.Process, k keeper) {
	serve := func(handle func()) {
		go http.ListenAndServe(":8080", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { handle() }))
	}
	var all sync.WaitGroup
	defer all.Wait()
	if pr.Form == besideUsers {
		serve(func() {})
	}
	for _, l := range pr.Leases {
		switch {
		case pr.Form == inHandler || pr.Form == forOneUser:
			serve(func() { l.run(p, k) })
		case pr.Form == withRoles && p.Client() != "c3":
			l.Allowance, l.RenewAllowance = l.Allowance+time.Second/2, l.RenewAllowance+time.Second/2
			all.Go(func() { l.run(p, k) })
		default:
			all.Go(func() { l.run(p, k) })
		}
	}
}

// lateGrantor lets its first request wait for the next full second, as an empty queue would. A holder that counts from before
// its request has more margin for that wait, but need not have had it.
func lateGrantor(p *sim.Process) http.Handler {
	grantor, began := newGrantor(p), time.Now()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const period = time.Second
		if p.TrueTime() < 20*time.Second && r.URL.Path == "/take" && p.Shared("first job", func() any { return r }) == r {
			sleep(r.Context(), period-time.Since(began)%period)
		}
		grantor.ServeHTTP(w, r)
	})
}

// programIn draws a program of some form. In the background it has up to five leases.
func programIn(f form) *rapid.Generator[program] {
	return rapid.Custom(func(t *rapid.T) program {
		pr := programs.Draw(t, "program")
		pr.Form, pr.Leases = f, pr.Leases[:1]
		if f == inBackground {
			for _, name := range []string{"import", "mail", "purge", "sync"}[:rapid.IntRange(2, 4).Draw(t, "more leases")] {
				pr.Leases = append(pr.Leases, drawLease(t, name, pr.Drift))
			}
		}
		if f == onSchedule {
			pr.Leases[0].Schedule = pr.Leases[0].TTL * rapid.SampledFrom([]time.Duration{4, 3, 6, 1}).Draw(t, "halves of the ttl") / 2
		}
		for i := range pr.Leases {
			if l := &pr.Leases[i]; l.Work == polls || l.Work == untilDeadline && rapid.Bool().Draw(t, "polls its context") {
				l.Work = pollsContext
			}
		}
		return pr
	})
}

func TestMarginOfEachForm(t *testing.T) {
	machines.Need(t)
	for seed := range len(forms) * max(1, *perPlace/5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			pr, at := programIn(forms[seed%len(forms)]).Example(seed), places[seed/len(forms)%3]
			options := at.optionsFor(t)
			if pr.Form == afterWait {
				at, options = placeNamed("host"), []sim.Option{simtest.HTTPHost("leases", lateGrantor)}
			}
			pr.MeetsRefuter = meetsRefuter(seed)
			plan, failure := measure(t, pr, at, options)
			if failure != nil {
				t.Fatalf("%+v\n%s", pr, report.Of(failure, "in the margin's search", nil))
			}
			compare(t, pr, at, plan)
		})
	}
}

// The first grant blocks for a second of the holder's timeout of 1.2 s. A holder that asks later can wait that long for the reply.
func TestWaitThatUsesUpTheTimeout(t *testing.T) {
	machines.Need(t)
	pr := program{Drift: 200 * clock.PPM, Leases: []lease{{
		Name: "export", TTL: 8 * time.Second, Allowance: 20 * time.Millisecond, Work: writes,
		Waits: true, Timeout: 1200 * time.Millisecond, FromReply: true,
	}}}
	at := placeNamed("host")
	plan, _ := measure(t, pr, at, []sim.Option{simtest.HTTPHost("leases", lateGrantor)})
	compare(t, pr, at, plan)
}

// Redis ends a blocking read at a full millisecond, so the rival needs up to a millisecond longer in some trials than in
// others. The bisection must not take such a rival for one that was refused, or it stops at a later entry.
func TestRivalWhoseReadBlocks(t *testing.T) {
	machines.Need(t)
	for _, drift := range []clock.Drift{200 * clock.PPM, 210 * clock.PPM, 220 * clock.PPM} { // each rounds differently
		l := lease{Name: "export", TTL: 30 * time.Second, Allowance: time.Second / 2, Work: untilDeadline, Waits: true}
		at := placeNamed("sorted set") // of a key, the search would know the TTL
		plan, _ := measure(t, program{Drift: drift, Leases: []lease{l}}, at, nil)
		want := time.Duration(float64(l.TTL) / (1 + float64(drift/clock.PPM)/1e6))
		if got := time.Duration(plan.Least(searchplan.Measured).Lease); (got - want).Abs() > tolerance {
			t.Errorf("with a drift of %v, the rival is kept out for %v, want %v", drift, got, want)
		}
	}
}

// A candidate takes over when the version of the lease has not changed for 10 s on its own clock. It counts from before the
// request in which it first saw that version, so a request that is late by its timeout of 1.5 s takes that from the margin.
func TestRivalWhoseRequestIsLate(t *testing.T) {
	machines.Need(t)
	takeOver := redis.NewScript(`return (redis.call('GET', KEYS[1]) or '') == ARGV[1] and redis.call('INCR', KEYS[1]) or 0`)
	margins := simtest.Margins(t, sim.Service().Drift(0), func(p *sim.Process) {
		rdb := redis.NewClient(&redis.Options{Addr: "A:6379", ReadTimeout: 1500 * time.Millisecond, MaxRetries: -1})
		defer rdb.Close()
		for ctx := p.Context(); sleep(ctx, time.Millisecond); {
			asked := time.Now()
			version, err := rdb.Get(ctx, "version").Result()
			if err != redis.Nil && (!sleep(ctx, time.Until(asked.Add(10*time.Second))) || err != nil) {
				continue
			}
			deadline := time.Now().Add(9800 * time.Millisecond)
			if n, _ := takeOver.Eval(ctx, rdb, []string{"version"}, version).Int(); n > 0 && time.Now().Before(deadline) {
				defer p.Critical("leader")()
				sleep(ctx, time.Until(deadline))
				return
			}
		}
	})
	if m := margins[0]; m.Value == nil || (time.Duration(*m.Value)+1300*time.Millisecond).Abs() > tolerance {
		t.Errorf("want -1.3s, got %v", m)
	}
}
