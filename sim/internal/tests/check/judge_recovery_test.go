package check_test

import (
	"context"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/model"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// A handler answers a request for a path with a status and a body.
type handler func(ctx context.Context, path string) (status int, body string)

// replica serves a handler, which it makes at its start.
func replica(start func(*sim.Process, *redis.Client) handler) sim.Workload {
	return func(p *sim.Process) {
		options := simredis.Options(p, "A")
		options.MaxRetries = -1
		rdb := redis.NewClient(options)
		defer rdb.Close()
		handle := start(p, rdb)
		server := &http.Server{Addr: ":80", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status, body := handle(r.Context(), r.URL.Path[1:])
			w.WriteHeader(status)
			io.WriteString(w, body)
		})}
		defer server.Close()
		go server.ListenAndServe()
		<-p.Context().Done()
	}
}

func statusOf(err error) (status int, body string) {
	if err != nil && err != redis.Nil {
		return http.StatusServiceUnavailable, ""
	}
	return http.StatusOK, ""
}

// askShop sends a request through the load balancer.
func askShop(path string) (body string, _ model.Outcome) {
	resp, err := (&http.Client{Timeout: 5 * time.Second}).Post("http://shop/"+path, "", nil)
	if err != nil {
		return "", model.Unknown
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), model.OutcomeOf(resp, err)
}

func shopUsers(user sim.Workload, more ...sim.Option) []sim.Option {
	return append(more, simtest.LoadBalancer("shop:80"), simtest.Users(2, user))
}

// asksFor is a user with an action for each path, and no check.
func asksFor(paths ...string) sim.Workload {
	return func(p *sim.Process) {
		actions := map[string]func(){}
		for _, path := range paths {
			actions[path] = func() { askShop(path) }
		}
		simtest.Repeat(p, actions)
	}
}

// breaker refuses all requests for some time after an error.
func breaker(open time.Duration) sim.Workload {
	return replica(func(_ *sim.Process, rdb *redis.Client) handler {
		var until time.Time
		return func(ctx context.Context, _ string) (int, string) {
			if time.Now().Before(until) {
				return http.StatusServiceUnavailable, ""
			}
			err := rdb.Incr(ctx, "n").Err()
			if err != nil {
				until = time.Now().Add(open)
			}
			return statusOf(err)
		}
	})
}

// firstRuns is checkStrictly for the first runs of the aimed search, and one random scenario.
func firstRuns(t *testing.T, runs int, sp sim.Space, w sim.Workload, options ...sim.Option) result {
	j := newJudge(t, w, options...)
	s := search.New(j, space.Space(sp.Hosts(j.Config().Hosts...)), search.Config{})
	o := searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < runs })
	if o == nil {
		o = s.Seed(0)
	}
	if o != nil {
		return diagnose(t, s, o)
	}
	return result{text: summary(s)}
}

func TestActionThatStopsWorkingFails(t *testing.T) {
	onMachines(t)
	keepsMutex := replica(func(_ *sim.Process, rdb *redis.Client) handler {
		var mu sync.Mutex
		return func(ctx context.Context, _ string) (int, string) {
			mu.Lock()
			err := rdb.Incr(ctx, "n").Err()
			if err == nil {
				mu.Unlock()
			}
			return statusOf(err)
		}
	})
	users := shopUsers(asksFor("count"))
	r := firstRuns(t, 60, durable(), keepsMutex, users...)
	r.fails(t, `stops-working here: the action "count" .* 55m after .*POST /count to c\d: no reply`, `Cause: .*INCR`, `Waits: .*judge_recovery_test.go`)
	if o := newJudge(t, keepsMutex, users...).Rule(r.small, judge.AsItIs, judge.How{}).Final; o.Kind != outcome.Found {
		t.Error("the saved failure does not fail by itself")
	}
	alwaysFails := replica(func(*sim.Process, *redis.Client) handler {
		return func(context.Context, string) (int, string) { return statusOf(io.EOF) }
	})
	for name, w := range map[string]sim.Workload{"fixed code": breaker(0), "code that fails without faults too": alwaysFails} {
		if newJudge(t, w, users...).Try(r.small, judge.How{}).Failed() {
			t.Errorf("the scenario blames its fault with %s", name)
		}
	}
}

func TestSlowRecoveryIsNoStop(t *testing.T) {
	onMachines(t)
	users := shopUsers(asksFor("count"))
	firstRuns(t, 30, durable(), breaker(10*time.Minute), users...).hasNoFailedRun(t, `"count" worked again`)
	firstRuns(t, 30, durable(), breaker(time.Hour*1000), users...).fails(t, "stops-working", "503")
}

func TestBreakerThatCountsRequestsIsNoStop(t *testing.T) {
	onMachines(t)
	skipsFifty := replica(func(_ *sim.Process, rdb *redis.Client) handler {
		var toSkip atomic.Int32
		return func(ctx context.Context, _ string) (int, string) {
			if toSkip.Add(-1) >= 0 {
				return http.StatusServiceUnavailable, ""
			}
			err := rdb.Incr(ctx, "n").Err()
			if err != nil {
				toSkip.Store(50)
			}
			return statusOf(err)
		}
	})
	firstRuns(t, 30, durable(), skipsFifty, shopUsers(asksFor("count"))...).hasNoFailedRun(t)
}

func TestNoOtherCheckCountsInProbes(t *testing.T) {
	onMachines(t)
	probes := 0
	user := func(p *sim.Process) {
		simtest.Repeat(p, map[string]func(){"count": func() {
			if int64(p.TrueTime()) > rules.RecoveryFrom(p.Scenario()) {
				probes++
				t.Fail()
				p.Eventually("no action comes late", func() error { return io.EOF })
			}
			askShop("count")
		}})
	}
	firstRuns(t, 3, durable(), breaker(0), shopUsers(user, simtest.AllowWarnings("stops-working"))...).hasNoFailedRun(t, "!Recovery:")
	if probes > 0 {
		t.Error("the allowance has not turned the probes off")
	}
	firstRuns(t, 30, durable(), breaker(time.Hour*1000), shopUsers(user)...).fails(t, "^stops-working")
}

// everyTenSeconds does a job under a key, which gets its TTL with the SET or after it.
func everyTenSeconds(ttlOfSet time.Duration) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Sleep(10*time.Second) == nil {
			if rdb.SetNX(p.Context(), "lock", p.Name(), ttlOfSet).Val() && rdb.Expire(p.Context(), "lock", 5*time.Second).Val() {
				p.Critical("job")()
			}
		}
	}
}

func TestWorkThatStopsRecurringFails(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	firstRuns(t, 30, durable(), everyTenSeconds(0)).fails(t, `stops-working here: the work "job"`, `"lock" = "c\d", no TTL`)
	firstRuns(t, 30, durable(), everyTenSeconds(5*time.Second)).hasNoFailedRun(t, `"job" worked again`)
}

func TestRecoveryLimitsTheRestOfMarkedWork(t *testing.T) {
	thorough(t)
	rests := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for p.Sleep(10*time.Second) == nil {
			if isMine, err := rdb.SetNX(p.Context(), "lock", p.Name(), 5*time.Second).Result(); err != nil {
				_ = p.Sleep(30 * time.Minute)
			} else if isMine {
				p.Critical("job")()
			}
		}
	}
	check(t, durable().Clients(1, 1).Recovery(time.Minute), 30, rests).fails(t, `stops-working here: the work "job"`)
}

// A job that runs every 45 s meets a limit of a minute, even if it misses the second half of that minute.
func TestWorkMayResumeAnywhereInItsRecoveryPeriod(t *testing.T) {
	thorough(t)
	const period = 45 * time.Second
	job := func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for {
			if rdb.SetNX(p.Context(), "lock", p.Name(), 5*time.Second).Val() {
				stays(10 * time.Millisecond)(p)
			}
			if p.Sleep(period) != nil {
				return
			}
		}
	}
	sp := durable().Clients(1, 1).Length(3 * time.Minute).Recovery(time.Minute)
	check(t, sp, 30, job).passes(t, `"work" worked again`)
}

func TestPassSaysThatWorkHasStoppedUnderItsLock(t *testing.T) {
	const stopped = `"job" stopped permanently in a run of \S+ without faults, while its lock was still granted`
	polls := func(rounds int, works func(round int) bool) sim.Workload {
		return first(func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			for round := 0; round < rounds && p.Sleep(11*time.Second) == nil; round++ {
				if setsLock(p, rdb) && works(round) {
					p.Critical("job")()
				}
			}
		})
	}
	for name, c := range map[string]struct {
		work sim.Workload
		want string
	}{
		"it stops":          {polls(1000, func(round int) bool { return round < 2 }), stopped},
		"so does the lock":  {polls(2, func(int) bool { return true }), "!stopped"},
		"it goes on":        {polls(1000, func(int) bool { return true }), "!stopped"},
		"it is merely rare": {polls(1000, func(round int) bool { return round%20 == 0 }), "!stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSearch(t, sim.Service().Calm(), c.work)
			if o := s.Seed(1); o != nil {
				t.Fatal(o.Label())
			}
			says(t, s.Coverage.Brief("test"), c.want)
		})
	}
}

func TestWorkMayStopWithItsOnlyWorker(t *testing.T) {
	t.Parallel()
	exitsAtError := func(p *sim.Process) {
		options := simredis.Options(p, "A")
		options.MaxRetries = -1 // the default retries of some versions of go-redis outlast the pause
		rdb := redis.NewClient(options)
		defer rdb.Close()
		for rdb.Incr(p.Context(), "n").Err() == nil && p.Sleep(10*time.Second) == nil {
			p.Critical("job")()
		}
	}
	for _, f := range []scenario.Fault{{Kind: fault.Crash, On: "c1", At: second}, {Kind: fault.Pause, On: "A", At: second, For: 50 * second}} {
		sc := service(f)
		sc.Service.FailsOn, sc.Service.Demands = "stops-working", "job"
		o := newJudge(t, first(exitsAtError)).Try(sc, judge.How{})
		hasStopped := o.Health().HasStopped("job")
		if o.Failed() || !hasStopped {
			t.Errorf("after a %s, the run has failed: %v; the job has stopped: %v", f.Kind, o.Failed(), hasStopped)
		}
	}
}

func TestActionThatNeverWorksWarns(t *testing.T) {
	onMachines(t)
	w := replica(func(*sim.Process, *redis.Client) handler {
		return func(_ context.Context, path string) (int, string) {
			status, _ := strconv.Atoi(path)
			return status, ""
		}
	})
	firstRuns(t, 30, inMemory().Calm(), w, shopUsers(asksFor("200", "405", "409", "503"))...).
		hasNoFailedRun(t, `\[never-works:405\]`, `\[never-works:503\]`, `!never-works:(200|409)`, `also fail without faults: "503"`)
}

func TestModelThatSeesNoWriteWarns(t *testing.T) {
	t.Parallel()
	reads := func(name string, value int) sim.Workload {
		return func(p *sim.Process) {
			done := func() model.Outcome { return model.Done }
			model.Do(p, done, model.Variable[int](p, "written").Becomes(1))
			model.Variable[int](p, name).Saw(model.Do(p, done), value)
		}
	}
	firstRuns(t, 1, inMemory(), reads("other", 0)).hasNoFailedRun(t, `\[unseen-writes\]`)
	firstRuns(t, 1, inMemory(), reads("written", 1)).hasNoFailedRun(t, `!unseen-writes`)
}

func TestGoroutinesThatEachActionLeaves(t *testing.T) {
	onMachines(t)
	starts := func(limit int, lifetime time.Duration) result {
		return firstRuns(t, 2, inMemory().Calm(), func(p *sim.Process) {
			started := 0
			simtest.Repeat(p, map[string]func(){"submit": func() {
				if started++; started <= limit {
					go func() {
						ctx, cancel := context.WithTimeout(p.Context(), lifetime)
						defer cancel()
						<-ctx.Done()
					}()
				}
			}})
			<-p.Context().Done()
		})
	}
	const always = 1000 * time.Hour
	starts(math.MaxInt, always).fails(t, "goroutine-leak here: each call of an action leaves a goroutine behind at judge_recovery_test.go")
	starts(256, always).hasNoFailedRun(t, "!goroutine-leak")
	starts(math.MaxInt, 10*time.Minute).hasNoFailedRun(t, "!goroutine-leak")
}

func TestSilenceIsTriedUnlessItIsRuledOut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		sp   sim.Space
		want bool
	}{{sim.Service(), true}, {sim.Service().Without("silence"), false}} {
		isTried := false
		j := watched(newJudge(t, count), func(sc sim.Scenario) {
			isTried = isTried || len(sc.Aimed) > 0 && sc.Aimed[0].Kind == fault.Silence
		})
		searchtest.AimWhile(search.New(j, space.Space(c.sp), search.Config{}), func() bool { return !isTried })
		if isTried != c.want {
			t.Errorf("%s has tried a silence: %v", c.sp.Name(), isTried)
		}
	}
}

func TestPassReadsInTenLines(t *testing.T) {
	onMachines(t)
	s := search.New(newJudge(t, watchdog{work: time.Second}.run), space.Space(durable()), search.Config{})
	finish(t, s, coverage.EnoughRuns).passes(t)
	brief := s.Coverage.Brief("test")
	says(t, brief, `Held: critical sections did not overlap, unless a holder was paused .* Recovery: after faults, "job" worked again`,
		`Excused: \d+ overlaps .* Margin: \d+ms .* Tried: \d+ aimed runs`, "!Next:")
	if strings.Count(brief, "\n") >= 10 {
		t.Errorf("too long:\n%s", brief)
	}
}
