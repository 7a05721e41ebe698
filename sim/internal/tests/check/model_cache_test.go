package check_test

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/model"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// A cacheAside keeps one text in Redis, as a long document, and a copy of that in a cache.
type cacheAside struct {
	migrations int           // requests before it listens
	ttl        time.Duration // of the copy; 0: it does not expire
}

var padding = strings.Repeat("x", 200)

func (c cacheAside) start(p *sim.Process, rdb *redis.Client) handler {
	for n := range c.migrations {
		rdb.Exists(p.Context(), "table-"+strings.Repeat("z", n))
		p.Sleep(100 * time.Millisecond)
	}
	return func(ctx context.Context, path string) (int, string) {
		if path != "get" {
			return statusOf(cmp.Or(rdb.Set(ctx, "row", padding+" "+path+" "+padding, 0).Err(), rdb.Del(ctx, "cache").Err()))
		}
		text, err := rdb.Get(ctx, "cache").Result()
		if err != nil {
			if text, err = rdb.Get(ctx, "row").Result(); err == nil {
				rdb.Set(ctx, "cache", text, c.ttl)
			}
		}
		status, _ := statusOf(err)
		return status, strings.Trim(text, "x ")
	}
}

func readsAndWrites(staleFor time.Duration) []sim.Option {
	return shopUsers(func(p *sim.Process) {
		text := model.Variable[string](p, "text").StaleFor(staleFor)
		call := func(path string, changes ...model.Change) (c *model.Call, body string) {
			c = model.Do(p, func() (outcome model.Outcome) {
				body, outcome = askShop(path)
				return outcome
			}, changes...)
			return c, body
		}
		simtest.Repeat(p, map[string]func(){
			"get": func() { text.Saw(call("get")) },
			"put": func() {
				value := fmt.Sprint("v", p.Rand("text", 1<<40))
				call(value, text.Becomes(value))
			},
		})
	})
}

// scripted makes the first written races of a search.
func scripted(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) (*search.Search, *outcome.Outcome) {
	j := newJudge(t, w, options...)
	s := search.New(j, space.Space(sp.Hosts(j.Config().Hosts...)), search.Config{IsShort: true, Seed: 1})
	return s, searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < 10 || s.HasOwnSize() })
}

func TestCacheMayBeStaleForItsTTL(t *testing.T) {
	onMachines(t)
	const ttl = 5 * time.Minute
	if _, o := scripted(t, durable(), replica(cacheAside{ttl: ttl}.start), readsAndWrites(ttl)...); o != nil {
		t.Error(report.Of(o, "with a TTL", nil))
	}
	s, o := scripted(t, durable(), replica(cacheAside{}.start), readsAndWrites(ttl)...)
	if o == nil {
		t.Fatal("a cache without a TTL has passed")
	}
	r := diagnose(t, s, o)
	stale := regexp.MustCompile(`text was "(v\d+)"`).FindStringSubmatch(r.text)[1]
	r.fails(t, `GET row → "x+…x+ `+stale+` .* SET cache x+…x+ `+stale+` .* GET cache → "x+…x+ `+stale+` x+…x+"`)
}

func TestRunsTooShortForTheCacheWarn(t *testing.T) {
	onMachines(t)
	s, _ := scripted(t, durable().Calm().Length(time.Minute), replica(cacheAside{}.start), readsAndWrites(time.Hour)...)
	says(t, summary(s), `No read came more than StaleFor.*\[unjudged-model\]`)
}

// With a short TTL, faults outlast it.
func TestStalenessCountsFromTheEndOfFaults(t *testing.T) {
	onMachines(t)
	const ttl = 2 * time.Second
	s, o := scripted(t, durable(), replica(cacheAside{ttl: ttl}.start), readsAndWrites(ttl)...)
	seeds := uint64(100)
	if testkit.IsLong() {
		seeds = 3000
	}
	for seed := uint64(0); o == nil && seed < seeds; seed++ {
		o = s.Seed(seed)
	}
	if o != nil {
		t.Error(diagnose(t, s, o).text)
	}
}

func TestUsersWaitForTheStart(t *testing.T) {
	onMachines(t)
	j := newJudge(t, replica(cacheAside{migrations: 50, ttl: time.Second}.start), shopUsers(asksFor("get"))...)
	var struck []string
	waits := map[bool]int{}
	j = watched(j, func(sc sim.Scenario) {
		waits[sc.Service.UpAt >= 5*second && sc.Service.UpAt < 6*second]++
		if len(sc.Aimed) > 0 && sc.Aimed[0].Kind != fault.Silence {
			struck = append(struck, sc.Aimed[0].Call)
		}
	})
	s := search.New(j, space.Space(durable().Hosts(j.Config().Hosts...)), search.Config{})
	searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < 85 }) // a silence, the steps of the clock and the disruptions come first
	if !slices.Contains(struck, "GET") || slices.Contains(struck, "EXISTS") {
		t.Errorf("the first faults have struck %v", struck)
	}
	isCapped := func(e *searchplan.Entry) bool {
		return e.Reason == searchplan.Capped && !strings.HasPrefix(e.Name, "EXISTS")
	}
	if capped := s.Coverage.Plan.Where(isCapped); len(capped) > 0 {
		t.Errorf("the start has crowded out %s", capped[0].Name)
	}
	clear(waits)
	for seed := range uint64(5) {
		s.Seed(seed)
	}
	if waits[false] == 0 || waits[true] <= waits[false] {
		t.Errorf("the random scenarios in which users wait: %v", waits)
	}
}

func TestServiceThatNeverListensIsNamed(t *testing.T) {
	onMachines(t)
	s := newSearch(t, inMemory(), func(p *sim.Process) { <-p.Context().Done() }, shopUsers(asksFor("get"))...)
	s.Seed(1)
	says(t, fmt.Sprint(s.Coverage.Err("test")), "the service never listened .* shop:80")
}

func TestScriptLosesTheDataOfAWrite(t *testing.T) {
	onMachines(t)
	_, o := scripted(t, sim.Service(), replica(cacheAside{ttl: time.Second}.start), readsAndWrites(time.Second)...)
	if o == nil || !target.Forgets(o.Scenario) {
		t.Error("no script has failed by a loss of data")
	}
}

func TestReportNamesTheHiddenRetryAndTheLoggedError(t *testing.T) {
	onMachines(t)
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LostReply, On: "c1", Call: "INCR"}}
	j := newJudge(t, first(func(p *sim.Process) {
		n := simredis.Client(p, "A").Incr(p.Context(), "n").Val()
		for _, line := range []string{"one", "two", "three", "four", "\x1b[31;1merror\x1b[0m: too many"} {
			log.Print(line)
		}
		if p.Sleep(time.Second); n > 1 {
			p.Fatalf("counted twice")
		}
	}))
	o := j.Try(sc, judge.How{Inspect: true})
	result{failed: o.Failed(), text: report.Of(o, "here", advise.New(j).Explain(o))}.
		fails(t, "INCR at model_cache_test.go.* executed it twice", "Logs: .* error: too many")
}

func TestEachKindOfActionGetsItsConflicts(t *testing.T) {
	onMachines(t)
	const kinds = 30
	struck := map[string]bool{}
	j := watched(newJudge(t, func(p *sim.Process) {
		rdb, actions := simredis.Client(p, "A"), map[string]func(){}
		for n := range kinds {
			key := "k" + strings.Repeat("z", n)
			actions[key] = func() {
				rdb.MGet(p.Context(), key, "shared")
				if n%2 == 0 { // the conflicts of a writer are the likelier ones
					rdb.MSet(p.Context(), key, 1, "shared", 1)
				}
			}
		}
		simtest.Repeat(p, actions)
	}), func(sc sim.Scenario) {
		if sc.Inputs.Pinned && len(sc.Aimed) > 0 && sc.Aimed[0].Kind == fault.LateReply {
			struck[sc.Aimed[0].Key] = true
		}
	})
	s := search.New(j, space.Space(durable()), search.Config{IsShort: true, Seed: 1})
	searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < 10 || s.HasOwnSize() })
	if len(struck) != kinds {
		t.Errorf("%d of %d actions were held up in a conflict", len(struck), kinds)
	}
}
