package check_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// beforeCalls is more runs than the search of these tests makes until it has done its disruptions.
const beforeCalls = 30

func isDisruption(sc sim.Scenario) bool {
	return strings.HasPrefix(sc.About, searchplan.ServiceOutage) || strings.HasPrefix(sc.About, searchplan.Deploy)
}

// spendsBudget refuses all requests once it has had more errors in a row than a fault at one call can cause.
func spendsBudget(isRefilled bool) sim.Workload {
	return replica(func(_ *sim.Process, rdb *redis.Client) handler {
		errors := 0
		return func(ctx context.Context, _ string) (int, string) {
			if errors >= 6 && !isRefilled {
				return http.StatusServiceUnavailable, ""
			}
			err := rdb.Incr(ctx, "n").Err()
			if errors++; err == nil {
				errors = 0
			}
			return statusOf(err)
		}
	})
}

func TestOutageWhileUsersAct(t *testing.T) {
	onMachines(t)
	users := shopUsers(asksFor("count"))
	r := firstRuns(t, beforeCalls, durable(), spendsBudget(false), users...)
	r.fails(t, `stops-working here: the action "count"`, `Cause: .*could not reach A`)
	if !newJudge(t, spendsBudget(false), users...).Rule(r.small, judge.AsItIs, judge.How{}).Final.Failed() {
		t.Error("the shrunk scenario passes")
	}
	firstRuns(t, beforeCalls, durable(), spendsBudget(true), users...).hasNoFailedRun(t, ` 5 outages, 4 deploys`)
}

// writesBehind accepts orders into memory, and stores them a second later.
func writesBehind(flushesAtShutdown bool) sim.Workload {
	return func(p *sim.Process) {
		waiting := sim.Shared(p, "waiting", func() map[string]int { return map[string]int{} })
		replica(func(p *sim.Process, _ *redis.Client) handler {
			return func(context.Context, string) (int, string) {
				waiting[p.Name()]++
				time.AfterFunc(time.Second, func() { delete(waiting, p.Name()) })
				return http.StatusAccepted, ""
			}
		})(p)
		if isDeploy := int64(p.TrueTime()) < rules.RecoveryFrom(p.Scenario()); isDeploy && !flushesAtShutdown && waiting[p.Name()] > 0 {
			p.Fatalf("accepted orders are lost")
		}
	}
}

func TestDeployJustAfterAnAction(t *testing.T) {
	onMachines(t)
	users := shopUsers(asksFor("order"))
	firstRuns(t, beforeCalls, inMemory(), writesBehind(false), users...).fails(t, "accepted orders are lost", `Cause: c\d was shut down`)
	firstRuns(t, beforeCalls, inMemory(), writesBehind(true), users...).hasNoFailedRun(t, ` 4 deploys`)
}

func TestDisruptionsAreFewAndInsideTheSpace(t *testing.T) {
	onMachines(t)
	for name, c := range map[string]struct {
		sp               sim.Space
		outages, deploys int // runs, also those with probes
	}{
		"all faults":   {durable(), 16, 14},
		"no partition": {durable().Without("partition"), 0, 14},
		"no restart":   {durable().Without("restart"), 16, 0},
		"short":        {durable().Length(20 * time.Second), 16, 0},
	} {
		var outages, deploys int
		isOver := false
		users := shopUsers(asksFor("a", "b", "c", "d"))
		j := watched(newJudge(t, breaker(0), users...), func(sc sim.Scenario) {
			isOver = isOver || len(sc.Aimed) > 0 && sc.Aimed[0].Kind == fault.CrashAfter
			if isDisruption(sc) {
				outages, deploys = outages+len(sc.Network.Cuts), deploys+min(len(sc.Faults), 1)
			}
		})
		o := searchtest.AimWhile(search.New(j, space.Space(c.sp.Hosts(j.Config().Hosts...)), search.Config{}), func() bool { return !isOver })
		if o != nil || outages != c.outages || deploys != c.deploys {
			t.Errorf("%s: %d outages and %d deploys, want %d and %d; failed: %t", name, outages, deploys, c.outages, c.deploys, o != nil)
		}
	}
}

func TestCheapFaultsComeFirst(t *testing.T) {
	t.Parallel()
	var order []string
	j := watched(newJudge(t, everyTenSeconds(5*time.Second)), func(sc sim.Scenario) {
		switch {
		case isDisruption(sc):
			order = append(order, "disruption")
		case len(sc.Aimed) > 0 && sc.Aimed[0].Kind != fault.Tick:
			order = append(order, string(sc.Aimed[0].Kind))
		case len(sc.Network.Cuts) > 0:
			order = append(order, "outage")
		case len(sc.Faults) > 0:
			order = append(order, "step")
		}
	})
	searchtest.AimWhile(search.New(j, space.Space(durable()), search.Config{}), func() bool { return !slices.Contains(order, fault.CrashAfter) })
	if got, want := slices.Compact(order), []string{"silence", "step", "disruption", "outage", "crash-after"}; !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
}

// leadsUntilError is in a section for as long as it can reach Redis, and then waits for its shutdown unless it tries again.
func leadsUntilError(triesAgain bool) sim.Workload {
	return func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for isFirst := true; (isFirst || triesAgain) && p.Sleep(time.Second) == nil; isFirst = false {
			leave := p.Critical("lead")
			for rdb.Incr(p.Context(), "beat").Err() == nil && p.Sleep(5*time.Second) == nil {
			}
			leave()
		}
		<-p.Context().Done()
	}
}

func TestLeaderMustWorkAgain(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	alone := durable().Clients(1, 1)
	firstRuns(t, beforeCalls, alone, leadsUntilError(false)).fails(t, `stops-working here: the work "lead"`)
	firstRuns(t, beforeCalls, alone, leadsUntilError(true)).hasNoFailedRun(t, `"lead" worked again`)
}

// briefOf returns the short summary of the first runs of a search that passes.
func briefOf(t *testing.T, runs int, sp sim.Space, w sim.Workload, options ...sim.Option) result {
	j := newJudge(t, w, options...)
	s := search.New(j, space.Space(sp.Hosts(j.Config().Hosts...)), search.Config{})
	o := searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < runs })
	return result{failed: o != nil, text: s.Coverage.Brief("test")}
}

func TestPassNamesWorkThatNeedNotRecover(t *testing.T) {
	t.Parallel()
	briefOf(t, 10, durable().Clients(1, 1), stays(time.Second)).hasNoFailedRun(t, `Recovery: not checked for .*"work"`, "!worked again")
}

func TestRefusalIsNoRecovery(t *testing.T) {
	onMachines(t)
	refusesAfterError := func(isRefused func(path string) bool) sim.Workload {
		return replica(func(p *sim.Process, rdb *redis.Client) handler {
			hasFailed := sim.Shared(p, "failed", func() *bool { return new(bool) })
			return func(ctx context.Context, path string) (int, string) {
				err := rdb.Incr(ctx, "n").Err()
				if *hasFailed = *hasFailed || err != nil; *hasFailed && isRefused(path) {
					return http.StatusConflict, ""
				}
				return statusOf(err)
			}
		})
	}
	users := shopUsers(func(p *sim.Process) {
		simtest.Repeat(p, map[string]func(){
			"pay":  func() { askShop(fmt.Sprint("pay", simtest.Input(p, rapid.IntRange(1, 2), "order"))) },
			"look": func() { askShop("look") },
		})
	})
	refuses := func(prefix string) result {
		return briefOf(t, beforeCalls, durable(), refusesAfterError(func(path string) bool { return strings.HasPrefix(path, prefix) }), users...)
	}
	refuses("pay").hasNoFailedRun(t, `after faults, "look" worked again after some fault, the service only ever refused "pay", which fails no test Tried`)
	refuses("pay1").hasNoFailedRun(t, `"look" worked again after some fault, the service only ever refused "pay" with order = 1`)
	refuses("nothing").hasNoFailedRun(t, `"look", "pay" worked again`, "!refused")

	neverPays := replica(func(_ *sim.Process, rdb *redis.Client) handler {
		return func(ctx context.Context, path string) (int, string) {
			if strings.HasPrefix(path, "pay") {
				return http.StatusForbidden, ""
			}
			return statusOf(rdb.Incr(ctx, "n").Err())
		}
	})
	r := briefOf(t, beforeCalls, durable(), neverPays, users...)
	r.hasNoFailedRun(t, `"look" worked again the service refused "pay" with and without faults`, "!after some fault")
}
