package fingerprint

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/testdata/racy"

	"pgregory.net/rapid"
)

const (
	ttl  = 10 * time.Second
	safe = 9 * time.Second // a validity that the clocks of sim.Service leave room for
)

var (
	service      = sim.Service()
	noRedis      = sim.Service().Nodes(0, 0)
	shortRuns    = sim.Service().TTL(ttl).Length(8 * ttl).Recovery(ttl)
	demandMargin = []sim.Option{simtest.MinMargin(0)}

	longSearch = []string{"-driftlock.time=1h"} // it ends with the aimed search, because the random scenarios are counted
)

// Each workload takes the search down a path of its own.
var workloads = []workload{
	{name: "steps", space: sim.Faulty(), saves: 1},
	{name: "redlock-faulty", space: sim.Faulty(), code: underRedlock},
	{name: "redlock", space: service, code: underRedlock},
	{name: "fenced", space: service, code: fenced, options: []sim.Option{simtest.ForCorrectness()}},
	{name: "lease", space: service, code: lease("export", safe), flags: longSearch},
	{name: "lease-shard", space: service, code: lease("export", safe), flags: []string{"-driftlock.shard=2/3"}},
	{name: "lease-skew", space: service.Skew(200 * time.Millisecond), code: lease("export", safe)},
	{name: "lease-failover", space: service.With("failover"), code: lease("export", safe), saves: 1},
	{name: "no-allowance", space: service, code: lease("export", ttl), edited: lease("export", ttl), saves: 1},
	{name: "fixed", space: service, code: lease("export", ttl), edited: lease("export", safe), saves: 1},
	{name: "second-failure", space: service, code: twoWrongLeases, flags: longSearch, saves: 2},
	{name: "leak-in-first-run", space: service, code: leaks, saves: 1, needsMachines: true},
	{name: "accepted-cause", space: service.Without("step"), code: countsOnce, options: acceptShutdowns, saves: 1},
	{name: "from-reply", space: service, code: countsFromReply, onlyMargins: true},
	{name: "renewals", space: service, code: renews},
	{name: "write", space: service, code: writes, options: demandMargin},
	{name: "schedule", space: shortRuns, code: onSchedule(lease("export", safe)), onlyMargins: true},
	{name: "schedule-no-allowance", space: shortRuns, code: onSchedule(lease("export", ttl)), saves: 1},
	{name: "two-ttls", space: service, code: limitsItsRate},
	{name: "numbered-jobs", space: service, code: numberedJobs, onlyMargins: true},
	{name: "roles", space: service.Clients(3, 3), code: thirdClientDiffers, onlyMargins: true},
	{name: "drawn-validity", space: service, code: drawsValidity, onlyMargins: true},
	{name: "actions", space: service, code: actsOnOrders},
	{name: "preemption", space: noRedis, code: sharesQuota, saves: 1, needsMachines: true},
	{name: "host", space: noRedis, code: leads(safe, "leases"), options: []sim.Option{leaseHost}, needsMachines: true},
	{name: "peers", space: noRedis.Clients(3, 3).TTL(ttl), code: electsLeader, onlyMargins: true, needsMachines: true},
	{name: "users", space: service.Clients(2, 2), code: servesExports, options: askForExports, needsMachines: true},
}

func underRedlock(p *sim.Process) {
	redlock.Do(p.Context(), p.Lock(), "k", ttl, func(ctx context.Context, _ redlock.Token) error {
		p.Sleep(time.Second)
		return p.Resource("ledger").Write(ctx)
	})
}

func fenced(p *sim.Process) {
	redlock.Do(p.Context(), p.Lock(redlock.WithFencing()), "k", ttl, func(ctx context.Context, token redlock.Token) error {
		p.Sleep(time.Second)
		fence, _ := token.Fence()
		return p.Resource("ledger").WriteFenced(ctx, fence)
	})
}

// acquire returns the deadline of a lease in Redis, or the zero time.
func acquire(p *sim.Process, key string, validity time.Duration) time.Time {
	deadline := p.Clock().Now().Add(validity)
	if !simredis.Client(p, "A").SetNX(p.Context(), key, p.Name(), ttl).Val() {
		return time.Time{}
	}
	return deadline
}

func workUntil(p *sim.Process, name string, deadline time.Time) {
	if p.Clock().Until(deadline) > 0 {
		defer p.Critical(name)()
		p.Sleep(p.Clock().Until(deadline))
	}
}

func lease(name string, validity time.Duration) sim.Workload {
	return func(p *sim.Process) { workUntil(p, name, acquire(p, name, validity)) }
}

// twoWrongLeases has a gross mistake, whose advice measures the margins, and a slight one that only an aimed run finds.
func twoWrongLeases(p *sim.Process) {
	p.Go(lease("export", 15*time.Second))
	lease("mail", 9910*time.Millisecond)(p)
}

// leaks shows its leak in the run that also shows its TTL, and which is therefore drawn again.
func leaks(p *sim.Process) {
	lease("export", safe)(p)
	for p.Sleep(time.Second) == nil {
		results := make(chan int)
		go func() { results <- 1 }()
	}
}

// acceptShutdowns accepts the first cause for which the search makes countsOnce fail, so that it goes on to another.
var acceptShutdowns = []sim.Option{simtest.Accept("twice", "shut down")}

// countsOnce expects neither a restart nor the retries of go-redis.
func countsOnce(p *sim.Process) {
	if simredis.Client(p, "A").Incr(p.Context(), p.Name()).Val() > 1 {
		p.Fatalf("counted twice")
	}
}

// countsFromReply also retries, and takes its own key for a grant.
func countsFromReply(p *sim.Process) {
	const take = `redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", 10000) return redis.call("GET", KEYS[1])`
	rdb := simredis.Client(p, "A")
	if rdb.Eval(p.Context(), take, []string{"export"}, p.Name()).Val() == p.Name() {
		workUntil(p, "export", p.Clock().Now().Add(ttl/2))
	}
}

func renews(p *sim.Process) {
	const renew = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end return redis.call("PEXPIRE", KEYS[1], 10000)`
	rdb, deadline := simredis.Client(p, "A"), acquire(p, "export", safe)
	if p.Clock().Until(deadline) <= 0 {
		return
	}
	leave := sync.OnceFunc(p.Critical("export"))
	defer leave()
	for range 3 {
		alarm := p.Clock().AfterFunc(p.Clock().Until(deadline), leave) // a request may hang
		p.Sleep(3 * time.Second)
		began := p.Clock().Now()
		if rdb.Eval(p.Context(), renew, []string{"export"}, p.Name()).Val() != int64(1) || !alarm.Stop() {
			break
		}
		deadline = began.Add(safe)
	}
	p.Sleep(p.Clock().Until(deadline))
}

func writes(p *sim.Process) {
	deadline, data := acquire(p, "data", safe), p.Resource("data")
	if deadline.IsZero() {
		return
	}
	data.Read(p.Context())
	if p.Sleep(time.Second) == nil && p.Clock().Until(deadline) > 0 {
		data.Write(p.Context())
	}
}

func onSchedule(task sim.Workload) sim.Workload {
	const period = 15 * time.Second
	return func(p *sim.Process) {
		for p.Sleep(p.Clock().Until(p.Clock().Now().Truncate(period).Add(period))) == nil {
			task(p)
		}
	}
}

func limitsItsRate(p *sim.Process) {
	simredis.Client(p, "A").SetNX(p.Context(), "rate:"+p.Name(), 1, time.Second)
	lease("export", safe)(p)
}

func numberedJobs(p *sim.Process) {
	for n := range 5 {
		p.Go(lease(fmt.Sprint("job-", n), safe+time.Duration(n)*100*time.Millisecond))
		p.Sleep(100 * time.Millisecond)
	}
}

func thirdClientDiffers(p *sim.Process) {
	if p.Client() == "c3" {
		workUntil(p, "export", acquire(p, "export", safe+time.Second/2))
		return
	}
	lease("export", safe)(p)
}

func drawsValidity(p *sim.Process) {
	seconds := simtest.SharedInput(p, rapid.IntRange(7, 9), "validity")
	lease("export", time.Duration(seconds)*time.Second)(p)
}

func actsOnOrders(p *sim.Process) {
	rdb, ctx := simredis.Client(p, "A"), p.Context()
	order := func() string { return fmt.Sprint("order:", simtest.Input(p, rapid.IntRange(1, 2), "order")) }
	simtest.Repeat(p, map[string]func(){
		"view": func() { rdb.Get(ctx, order()) },
		"pay":  func() { rdb.Set(ctx, order(), "paid", 0) },
	})
}

func sharesQuota(p *sim.Process) {
	var quota racy.Quota
	var taken atomic.Int32
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			if quota.Take(racy.ReadClock) && taken.Add(1) > 1 {
				p.Fatalf("taken twice")
			}
		})
	}
	both.Wait()
}

// grantor grants one lease at a time. After a restart it waits for the lease that it may have forgotten.
func grantor(p *sim.Process) http.Handler {
	var until time.Time
	hasRun := p.Shared("disk of "+p.Client(), func() any { return new(bool) }).(*bool)
	if *hasRun {
		until = time.Now().Add(ttl)
	}
	*hasRun = true
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if time.Now().Before(until) {
			w.WriteHeader(http.StatusConflict)
			return
		}
		until = time.Now().Add(ttl)
	})
}

var leaseHost = simtest.HTTPHost("leases", grantor)

func post(url string, timeout time.Duration) (ok bool) {
	reply, err := (&http.Client{Timeout: timeout}).Post(url, "", nil)
	return err == nil && reply.Body.Close() == nil && reply.StatusCode == http.StatusOK
}

// leads asks some grantors again and again, and works while a majority has granted.
func leads(validity time.Duration, grantors ...string) sim.Workload {
	return func(p *sim.Process) {
		for p.Sleep(ttl/4+time.Duration(p.Rand("backoff", int64(ttl)))) == nil {
			deadline := time.Now().Add(validity)
			var granted atomic.Int32
			var asking sync.WaitGroup
			for _, name := range grantors {
				asking.Go(func() {
					if post("http://"+name, ttl/3) {
						granted.Add(1)
					}
				})
			}
			asking.Wait()
			if 2*int(granted.Load()) > len(grantors) {
				workUntil(p, "leader", deadline)
			}
		}
	}
}

func electsLeader(p *sim.Process) {
	go http.ListenAndServe(":80", grantor(p))
	leads(safe, "c1", "c2", "c3")(p)
}

func servesExports(p *sim.Process) {
	go http.ListenAndServe(":80", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { lease("export", safe)(p) }))
}

var askForExports = []sim.Option{simtest.LoadBalancer("shop:80"), simtest.Users(2, func(p *sim.Process) {
	p.Sleep(time.Second)
	post("http://shop", 2*ttl)
})}
