package check_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"driftlock/sim"
	"driftlock/sim/internal/tests/searchtest"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// A watchdog is a lease of 9 s that is renewed while its work goes on.
type watchdog struct {
	work time.Duration

	errorExtends, timesByWallClock, releasesBlindly bool // mistakes
}

func (w watchdog) run(p *sim.Process) {
	for rdb := simredis.Client(p, "A"); p.Context().Err() == nil; p.Sleep(7 * time.Second) {
		w.hold(p, rdb)
	}
}

func (w watchdog) hold(p *sim.Process, rdb *redis.Client) {
	const trust, owns = 8700 * time.Millisecond, `return redis.call("GET", KEYS[1]) == ARGV[1] and `
	ctx, stop := context.WithCancel(p.Context())
	defer stop()
	expiry, token, keys := time.AfterFunc(trust, stop), p.Rand("token", 1<<60), []string{"lock"}
	if !rdb.SetNX(ctx, "lock", token, 9*time.Second).Val() || ctx.Err() != nil {
		return
	}
	if w.releasesBlindly {
		defer rdb.Del(p.Context(), "lock")
	}
	go func() {
		for p.Sleep(3*time.Second) == nil && ctx.Err() == nil {
			began := time.Now()
			if w.timesByWallClock {
				began = began.Round(0)
			}
			err := rdb.Eval(ctx, owns+`redis.call("PEXPIRE", KEYS[1], 9000)`, keys, token).Err()
			if err == nil || w.errorExtends && errors.Is(err, syscall.ECONNREFUSED) {
				expiry.Reset(trust - time.Since(began))
			}
		}
	}()
	defer p.Critical("job")()
	time.AfterFunc(w.work, stop)
	<-ctx.Done()
}

func TestMistakesOfAWatchdogAreAimedAt(t *testing.T) {
	onMachines(t)
	const long, short = 20 * time.Second, 200 * time.Millisecond
	for name, w := range map[string]watchdog{
		"error": {work: long, errorExtends: true}, "wall clock": {work: long, timesByWallClock: true},
		"release": {work: short, releasesBlindly: true},
	} {
		s := newSearch(t, durable().Length(time.Minute).Recovery(time.Second), w.run, simtest.AllowWarnings("foreign-delete"))
		if o := searchtest.Aim(s); o == nil || !violates(o, scenario.TwoHolders) {
			t.Errorf("%s: no aimed run has two holders", name)
		}
	}
	for work, pattern := range map[time.Duration]string{short: "No renewal was seen", long: "!No renewal"} {
		s := newSearch(t, durable(), watchdog{work: work}.run)
		result{failed: s.Measure(func() bool { return true }) != nil, text: summary(s)}.hasNoFailedRun(t, `Margin: \d+ms`, pattern)
	}
	check(t, sim.Service().Calm(), 0, watchdog{work: short}.run).passes(t, "!no-margin")
}
