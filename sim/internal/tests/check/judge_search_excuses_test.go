package check_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/internal/testkit"
	"driftlock/sim"
	engine "driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/search"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/testdata/racy"

	"github.com/redis/go-redis/v9"
)

// excusingSearches has a function for each excuse that only a search applies. It returns a search that has passed, although
// a run has failed in the way that the excuse describes.
var excusingSearches = map[rules.Excuse]func(t *testing.T) *search.Search{
	rules.NewTTL: func(t *testing.T) *search.Search {
		return passedSearch(t, sim.Service().Calm(), func(p *sim.Process) {
			simredis.Client(p, "A").SetNX(p.Context(), "lock", 1, time.Second)
			p.Eventually("the run fits the TTL", func() error { return errUnless(p.Scenario().Lock.TTL == second) })
		})
	},
	rules.LateRecovery: func(t *testing.T) *search.Search {
		return passedSearch(t, oneClient().Calm(), func(p *sim.Process) {
			p.Eventually("it is ready", func() error { return errUnless(p.TrueTime() > 20*time.Minute) })
			<-p.Context().Done()
		})
	},
	rules.FirstUse: func(t *testing.T) *search.Search {
		onMachines(t)
		var hasRaced atomic.Bool // it outlives a run, so no rerun has the race
		s := newSearch(t, inMemory(), func(p *sim.Process) {
			var readers atomic.Int32
			for range 2 {
				go func() {
					if readers.Add(1) > 1 && !hasRaced.Swap(true) {
						p.Fatalf("a goroutine was overtaken")
					}
					racy.ReadClock()
					readers.Add(-1)
				}()
			}
			p.Sleep(time.Second)
		})
		for seed := uint64(0); seed < 100 && !hasRaced.Load(); seed++ {
			if s.Seed(seed) != nil {
				t.Fatalf("seed %d has failed", seed)
			}
		}
		return s
	},
	rules.MeasuringPause: func(t *testing.T) *search.Search {
		testkit.Thorough(t)
		return passedSearch(t, sim.Service(), func(p *sim.Process) {
			holding(p, "lock", time.Second, func(left func() time.Duration) {
				defer p.Critical("work")()
				if left() < 0 && p.Context().Err() == nil {
					panic("after the last check")
				}
				p.Sleep(left())
			})
		})
	},
	rules.MeasuringOutage: func(t *testing.T) *search.Search {
		testkit.Thorough(t)
		return passedSearch(t, sim.Service().Length(3*time.Second), func(p *sim.Process) {
			holding(p, "lock", 0, func(left func() time.Duration) {
				defer p.Critical("work")()
				p.Sleep(left())
			})
		}, simtest.AllowWarnings("negative-margin"))
	},
	rules.UnaskedSilence: func(t *testing.T) *search.Search {
		onMachines(t)
		withoutTimeout := keepsAsking(func(p *sim.Process) func() error {
			options := simredis.Options(p, "A")
			options.ReadTimeout = -1
			rdb := redis.NewClient(options)
			return func() error { return rdb.Incr(p.Context(), "k").Err() }
		})
		space := sim.Service().Clients(1, 1).Without("shutdown").Recovery(time.Minute)
		return passedSearch(t, space, withoutTimeout, simtest.AllowWarnings("fails-in-silence"))
	},
	rules.LongerWait: func(t *testing.T) *search.Search {
		onMachines(t)
		return passedSearch(t, oneClient().Calm().Recovery(time.Minute), func(p *sim.Process) {
			for p.Sleep(time.Second) == nil {
				go func() { time.Sleep(5 * time.Minute) }() // it looks like a leak, until a longer run sees it end
				if p.Scenario().Service.Recovery > minute {
					p.Fatalf("the calm time is longer than the space says")
				}
			}
		}, simtest.AllowWarnings("no-evidence"))
	},
	rules.InControl: func(t *testing.T) *search.Search {
		testkit.Thorough(t)
		s := passedSearch(t, sim.Service().Calm(), func(p *sim.Process) {
			holding(p, "lock", time.Second, func(left func() time.Duration) { stays(min(left(), time.Second))(p) })
		})
		if err := s.Control(); err != nil {
			t.Fatal(err)
		}
		return s
	},
	rules.RealTime: func(t *testing.T) *search.Search {
		onMachines(t)
		return passedSearch(t, inMemory(), takesSpinLock())
	},
}

// passedSearch makes the aimed search, which must pass.
func passedSearch(t *testing.T, sp sim.Space, w sim.Workload, options ...sim.Option) *search.Search {
	t.Helper()
	s := search.New(newJudge(t, w, options...), engine.Space(sp), search.Config{})
	finish(t, s, 0).passes(t)
	return s
}

func errUnless(holds bool) error {
	if !holds {
		return errors.New("not yet")
	}
	return nil
}
