package check_test

import (
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
)

// These tests need "replay test".

// A grantor grants a lease over HTTP, and keeps it on its own clock.
type grantor struct {
	lasts       time.Duration
	onWallClock bool
	until       time.Time
}

// newGrantor returns one that grants nothing for a lease after a restart, because it has forgotten the last one.
func newGrantor(p *sim.Process, lasts time.Duration) *grantor {
	g := &grantor{lasts: lasts}
	if starts := p.Shared("starts of "+p.Client(), func() any { return new(int) }).(*int); *starts > 0 {
		g.until = time.Now().Add(lasts)
	} else {
		*starts++
	}
	return g
}

func (g *grantor) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	now := time.Now()
	if g.onWallClock {
		now = now.Round(0)
	}
	if now.Before(g.until) {
		w.WriteHeader(http.StatusConflict)
		return
	}
	g.until = now.Add(g.lasts)
}

// leads asks some grantors again and again, and works while a majority has granted.
func leads(p *sim.Process, trusts time.Duration, grantors ...string) {
	client := http.Client{Timeout: trusts / 3}
	for p.Sleep(trusts/4+time.Duration(p.Rand("backoff", int64(trusts)))) == nil {
		deadline, granted := time.Now().Add(trusts), 0
		var asking sync.WaitGroup
		for _, name := range grantors {
			asking.Go(func() {
				if reply, err := client.Post("http://"+name, "", nil); err == nil {
					if reply.Body.Close(); reply.StatusCode == http.StatusOK {
						granted++
					}
				}
			})
		}
		if asking.Wait(); 2*granted > len(grantors) && time.Now().Before(deadline) {
			leave := p.Critical("leader")
			p.Sleep(time.Until(deadline))
			leave()
		}
	}
}

func TestLeaseInAHost(t *testing.T) {
	onMachines(t)
	try := func(lasts, allowance time.Duration, onWallClock bool) result {
		host := simtest.HTTPHost("leases", func(p *sim.Process) http.Handler {
			g := newGrantor(p, lasts)
			g.onWallClock = onWallClock
			return g
		})
		return check(t, sim.Service(), 0, func(p *sim.Process) { leads(p, lasts-allowance, "leases") }, host)
	}
	try(15*time.Second, 150*time.Millisecond, false).passes(t, `Margin: [0-3]m?s`) // 1 %, for another TTL than the space's
	try(10*time.Second, 0, false).fails(t, "^two-holders", "stop the work at least 110ms earlier")
	try(10*time.Second, time.Second, true).fails(t, "^two-holders", "the clock of leases .* (ahead|forward)")
}

func TestLeaseAmongPeers(t *testing.T) {
	testkit.Long(t)
	onMachines(t)
	const lasts = 3 * time.Second
	try := func(allowance time.Duration) result {
		return check(t, sim.Service().Clients(3, 3).TTL(lasts), 0, func(p *sim.Process) {
			server := &http.Server{Addr: ":80", Handler: newGrantor(p, lasts)}
			go server.ListenAndServe()
			defer server.Close()
			leads(p, lasts-allowance, "c1", "c2", "c3")
		})
	}
	try(100*time.Millisecond).passes(t, `Margin: (6[6-9]|7[01])ms`)
	try(0).fails(t, "^two-holders", "stop the work at least 3[0-4]ms earlier")
}

func TestCausePrefersAStep(t *testing.T) {
	onMachines(t)
	j := newJudge(t, first(func(p *sim.Process) {
		began := time.Now().Round(0)
		if p.Sleep(30*time.Second) == nil && time.Since(began) < 20*time.Second {
			p.Fatalf("too early")
		}
	}))
	o := j.Try(service(scenario.Fault{Kind: fault.Freeze, On: "c1", At: second, For: 15 * second}), judge.How{})
	if _, why := advise.New(j).ShrinkWithin(t.Context(), space.Space(sim.Service()), o); !strings.Contains(why.Cause(), "went back") {
		t.Errorf("the cause is %q", why.Cause())
	}
}

func TestLongSpinHasACause(t *testing.T) {
	onMachines(t)
	j := newJudge(t, first(func(p *sim.Process) {
		due := time.Now().Add(30 * time.Second).Unix()
		for err := p.Sleep(31 * time.Second); err == nil && time.Now().Unix() < due; {
		}
	}))
	stepBack := func(by clock.Duration) *outcome.Outcome {
		return j.Try(service(scenario.Fault{Kind: fault.Step, On: "c1", At: second, By: -by}), judge.How{})
	}
	if o := stepBack(2 * second); o.Failed() {
		t.Errorf("a short spin fails: %s", report.Of(o, "", nil))
	}
	o := stepBack(20 * second)
	result{failed: o.Kind == outcome.Spins, text: report.Of(o, "", advise.New(j).Explain(o))}.fails(t,
		`Line: margin_machines_test.go:\d+`, "Cause: the clock of c1 went back", "!set a latency")
}

func TestCodeThatReachedNothing(t *testing.T) {
	onMachines(t)
	for reason, w := range map[string]sim.Workload{
		"spoke TLS to it": func(p *sim.Process) {
			rdb := redis.NewClient(&redis.Options{Addr: "A:6379", TLSConfig: &tls.Config{ServerName: "A"}, MaxRetries: -1})
			defer rdb.Close()
			rdb.Ping(p.Context())
		},
		"cache.internal": func(*sim.Process) { net.LookupHost("cache.internal") },
	} {
		check(t, sim.Service(), coverage.EnoughRuns, w).isRejected(t, "is inconclusive", reason, `![^ -~]`)
	}
}
