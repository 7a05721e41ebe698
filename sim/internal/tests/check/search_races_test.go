package check_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/search"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/model"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"
)

// delaysOnly has no fault but a late message.
func delaysOnly() sim.Space {
	return sim.Service().Calm().Durable().With("message").Without("loss").Clients(2, 2)
}

// withoutRetries returns a client whose refusals are true.
func withoutRetries(p *sim.Process) *redis.Client {
	options := *simredis.Client(p, "A").Options()
	options.MaxRetries = -1
	rdb := redis.NewClient(&options)
	p.Cleanup(func() { rdb.Close() })
	return rdb
}

func outcomeOf(err error) model.Outcome {
	if err != nil && !errors.Is(err, redis.Nil) {
		return model.Unknown
	}
	return model.Done
}

// cache keeps a copy of a row. Without the guard, a fill can overwrite the invalidation of a later put. Each action waits for a
// turn of its own, so no run without a delay has two at once.
func cache(isGuarded bool) sim.Workload {
	const fill = `if ARGV[2] == "0" or (redis.call("GET", KEYS[2]) or "") == ARGV[1] then redis.call("SET", KEYS[1], ARGV[1]) end`
	return func(p *sim.Process) {
		ctx, rdb, puts := p.Context(), withoutRetries(p), 0
		turn := map[string]time.Duration{"c1": 0, "c2": 50 * time.Millisecond}[p.Client()]
		draw := func() (row, copy string, text *model.Var[string]) {
			id := simtest.Input(p, rapid.IntRange(1, 3), "id")
			_ = p.Sleep(100*time.Millisecond - (p.TrueTime()+turn)%(100*time.Millisecond))
			return fmt.Sprint("row:", id), fmt.Sprint("copy:", id), model.Variable[string](p, "row", id)
		}
		simtest.Repeat(p, map[string]func(){
			"put": func() {
				row, copy, text := draw()
				puts++
				value := fmt.Sprint(p.Name(), "-", puts)
				model.Do(p, func() model.Outcome {
					return outcomeOf(rdb.Eval(ctx, `redis.call("SET", KEYS[1], ARGV[1]) redis.call("DEL", KEYS[2])`, []string{row, copy}, value).Err())
				}, text.Becomes(value))
			},
			"get": func() {
				row, copy, text := draw()
				var got string
				call := model.Do(p, func() model.Outcome {
					var err error
					if got, err = rdb.Get(ctx, copy).Result(); errors.Is(err, redis.Nil) {
						if got, err = rdb.Get(ctx, row).Result(); err == nil {
							rdb.Eval(ctx, fill, []string{copy, row}, got, isGuarded)
						}
					}
					return outcomeOf(err)
				})
				text.Saw(call, got)
			},
		})
	}
}

// racesOnly returns a search that ends after the scripts, which a short search makes first.
func racesOnly(t *testing.T, w sim.Workload, shard job.Shard) (*search.Search, *outcome.Outcome) {
	s := search.New(newJudge(t, w), space.Space(delaysOnly()), search.Config{IsShort: true, Shard: shard, Seed: 1})
	return s, searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < 10 || s.HasOwnSize() })
}

func TestScriptFindsTheRaceOfACacheFill(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	s, o := racesOnly(t, cache(false), job.Whole)
	if o == nil || !o.Scenario.Inputs.Pinned {
		t.Fatalf("no script has failed:\n%s", summary(s))
	}
	r := diagnose(t, s, o)
	r.fails(t, `row \d was "c\d-\d", but could only be "c\d-\d"`, `Line: search_races_test.go:\d+`, "arrived .* late")
	r.failsFromItsFile(t, cache(false))
}

func TestScriptsPassACorrectCache(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	s, o := racesOnly(t, cache(true), job.Whole)
	if o != nil {
		t.Fatal(report.Of(o, "here", nil))
	}
	says(t, summary(s), `[1-9]\d* of \d+ races were tried`)
}

// sweeps deletes an entry that it has found expired. Without the guard, that may be one that a refresh has replaced meanwhile.
func sweeps(isGuarded bool) sim.Workload {
	const remove = `if ARGV[2] == "0" or redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end`
	const life = 20 * time.Second
	return func(p *sim.Process) {
		ctx, rdb := p.Context(), withoutRetries(p)
		if p.Client() == "c1" {
			for p.Sleep(4321*time.Millisecond) == nil {
				if end, err := rdb.Get(ctx, "entry").Int64(); err == nil && end < int64(p.TrueTime()) {
					rdb.Eval(ctx, remove, []string{"entry"}, end, isGuarded)
				}
			}
			return
		}
		until, isUnsure := time.Duration(0), false
		simtest.Repeat(p, map[string]func(){
			"refresh": func() {
				until = p.TrueTime() + life
				isUnsure = rdb.Set(ctx, "entry", int64(until), 0).Err() != nil || isUnsure
			},
			"get": func() {
				if err := rdb.Get(ctx, "entry").Err(); errors.Is(err, redis.Nil) && !isUnsure && p.TrueTime() < until {
					p.Fatalf("the entry is gone")
				}
			},
		})
	}
}

func TestScriptFindsTheRaceWithAWorker(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	if s, o := racesOnly(t, sweeps(false), job.Whole); o == nil || !o.Scenario.Inputs.Pinned {
		t.Errorf("no script has failed:\n%s", summary(s))
	}
	if _, o := racesOnly(t, sweeps(true), job.Whole); o != nil {
		t.Error(report.Of(o, "here", nil))
	}
}

// copies has a worker that copies counters. Without the guard, a late copy overwrites a newer one. No action reads a copy.
func copies(isGuarded bool) sim.Workload {
	const store = `local isNewer = tonumber(ARGV[1]) > tonumber(redis.call("GET", KEYS[1]) or 0)
		if isNewer or ARGV[2] == "0" then redis.call("SET", KEYS[1], ARGV[1]) end
		return 1`
	ids := []string{"x", "y"}
	return func(p *sim.Process) {
		ctx, rdb := p.Context(), withoutRetries(p)
		if p.Client() != "c1" {
			simtest.Repeat(p, map[string]func(){
				"count": func() { rdb.Incr(ctx, "count:"+simtest.Input(p, rapid.SampledFrom(ids), "id")) },
			})
			return
		}
		p.Eventually("the copies are up to date", func() error {
			for _, id := range ids {
				if rdb.Get(ctx, "copy:"+id).Val() != rdb.Get(ctx, "count:"+id).Val() {
					return fmt.Errorf("the copy of %s is stale", id)
				}
			}
			return nil
		})
		for copied := map[string]string{}; p.Sleep(4321*time.Millisecond) == nil; {
			for _, id := range ids {
				count, err := rdb.Get(ctx, "count:"+id).Result()
				if err == nil && count != copied[id] && rdb.Eval(ctx, store, []string{"copy:" + id}, count, isGuarded).Err() == nil {
					copied[id] = count
				}
			}
		}
	}
}

func TestScriptLetsANewerCopyOvertake(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	if s, o := racesOnly(t, copies(false), job.Whole); o == nil || !o.Scenario.Inputs.Pinned {
		t.Errorf("no script has failed:\n%s", summary(s))
	}
	if _, o := racesOnly(t, copies(true), job.Whole); o != nil {
		t.Error(report.Of(o, "here", nil))
	}
}

func TestShardsShareTheScripts(t *testing.T) {
	machines.Thorough(t)
	testkit.Slow(t)
	_, first := racesOnly(t, cache(false), job.Shard{Index: 1, Of: 2})
	_, second := racesOnly(t, cache(false), job.Shard{Index: 2, Of: 2})
	if first == nil && second == nil {
		t.Error("neither shard has found the race")
	}
}

// A late SET undoes a DEL. The look comes soon after that, so only a delay that ends just after the DEL shows it.
func TestDelayEndsAfterTheNextConflict(t *testing.T) {
	check(t, delaysOnly(), 0, first(func(p *sim.Process) {
		ctx, rdb := p.Context(), withoutRetries(p)
		rdb.Set(ctx, "session", 1, 0)
		_ = p.Sleep(4 * time.Second)
		if rdb.Del(ctx, "session").Err() == nil && p.Sleep(time.Second) == nil && rdb.Exists(ctx, "session").Val() == 1 {
			p.Fatalf("the session is back")
		}
	})).fails(t, "the session is back", "SET .* arrived .* late")
}

func TestSomeSequencesAreAsLongAsRapids(t *testing.T) {
	machines.Thorough(t)
	needsManyOfEach := func(p *sim.Process) {
		counts, actions := map[string]int{}, map[string]func(){}
		for _, name := range []string{"a", "b", "c"} {
			actions[name] = func() {
				if counts[name]++; min(counts["a"], counts["b"], counts["c"]) == 14 {
					p.Fatalf("that was long")
				}
			}
		}
		simtest.Repeat(p, actions)
	}
	searchWith := func(lengths search.Sequences) result {
		s := search.New(newJudge(t, needsManyOfEach), space.Space(inMemory().Calm()), search.Config{Sequences: lengths})
		return finish(t, s, 0)
	}
	searchWith(search.Sequences{Mean: 30}).fails(t, "that was long")
	searchWith(search.Sequences{Mean: 2, IsAsked: true}).passes(t)
}

func TestSeedVariesTheFirstInputs(t *testing.T) {
	firstValues := func(seed uint64) (values []int) {
		j := newJudge(t, func(p *sim.Process) {
			values = append(values, simtest.Input(p, rapid.IntRange(1000, 1_000_000_000), "n"))
		})
		s := search.New(j, space.Space(inMemory().Calm().Clients(1, 1)), search.Config{FirstSeed: seed})
		searchtest.AimWhile(s, func() bool { return len(values) < 2 })
		return values
	}
	if a, b := firstValues(2), firstValues(3); a[1] == b[1] {
		t.Errorf("two seeds begin with %v and %v", a, b)
	}
}

func TestSkippedActions(t *testing.T) {
	check(t, oneClient().Calm(), 0, repeats("never", func(p *sim.Process) {
		simtest.SkipAction(p)
		p.Fatalf("it has gone on")
	})).isRejected(t, `each of \d+ times`, `\[idle-action:never\]`, "!never ran")
	check(t, oneClient().Calm(), 0, simtest.SkipAction).fails(t, "must be called by a named action")
}

// Fencing refuses a write that arrives after the rival's, but not one that arrives between the rival's read and its write.
func TestStragglerArrivesInsideItsTwin(t *testing.T) {
	thorough(t)
	type seat struct {
		owner string
		fence int
	}
	shop := func(p *sim.Process) {
		row, fences := sim.Shared(p, "seat", func() *seat { return new(seat) }), sim.Shared(p, "fences", func() *int { return new(int) })
		call := func(name string, f func()) bool {
			ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), 2*time.Second)
			defer cancel()
			_, err := sim.Call(ctx, p, "A", name, func(time.Time) (bool, error) { f(); return true, nil })
			return err == nil
		}
		simtest.Repeat(p, map[string]func(){"buy": func() {
			redlock.Do(p.Context(), p.Lock(), "seat", leaseTTL, func(context.Context, redlock.Token) error {
				*fences++
				fence, isFree := *fences, false
				if call("Get", func() { isFree = row.owner == "" }) && isFree {
					call("Put", func() {
						if fence >= row.fence {
							p.Assert("a seat is sold once", row.owner == "", "it was sold to %s", row.owner)
							*row = seat{p.Name(), fence}
						}
					})
				}
				return nil
			})
		}})
	}
	s := search.New(newJudge(t, shop), space.Space(durable()), search.Config{IsShort: true, Seed: 1})
	o := searchtest.AimWhile(s, func() bool { return s.Coverage.Aimed < 10 || s.HasOwnSize() })
	if o == nil {
		t.Fatalf("no script has failed:\n%s", summary(s))
	}
	if !o.Scenario.Inputs.Pinned {
		t.Fatalf("that is no script:\n%s", report.Of(o, "here", nil))
	}
}
