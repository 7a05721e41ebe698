package check_test

import (
	"context"
	"testing"
	"time"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
)

func TestCallsShowThatTheClientsLockDifferentKeys(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, service(), func(p *sim.Process) {
		redlock.Do(p.Context(), p.Lock(), "job:"+p.Client(), time.Second, func(context.Context, redlock.Token) error {
			stays(time.Millisecond)(p)
			return nil
		})
	})
	report.fails(t, `c1 at \S+: gets the lock on "job:c1"`, `c2 at \S+: gets the lock on "job:c2"`)
}

func TestCallsShowTheStaleReadAndNoOtherKey(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Clients[1].Start = second
	sc.Aimed = []scenario.Aimed{{Kind: scenario.PauseBefore, On: "c1", Call: "CALL", Key: "Put", Nth: 2, For: 5 * second}}
	report, _ := reportOf(t, sc, func(p *sim.Process) {
		rows := sim.Shared(p, "rows", func() map[string]int { return map[string]int{} })
		for _, key := range []string{"of-" + p.Client(), "shared"} {
			redlock.Do(p.Context(), p.Lock(), key, time.Second, func(ctx context.Context, _ redlock.Token) error {
				read, _ := sim.Call(ctx, p, "A", "Get "+key, func(time.Time) (int, error) { return rows[key], nil })
				_, err := sim.Call(ctx, p, "A", "Put "+key, func(time.Time) (int, error) {
					p.Assert("no update is lost", rows[key] == read, "one of c2 is")
					rows[key]++
					return rows[key], nil
				})
				return err
			})
		}
	})
	report.fails(t, `c1 to A at \S+: Get shared → 0 .* c2 to A at \S+: Put shared → 1 .* c1 to A at 5\S*s, called at \S+: Put shared`,
		"!of-c", "!sent at")
}

// c1 takes the right lock first, and then the wrong one. Under that it writes between c2's read and c2's write.
func TestCallsShowAWriteUnderTheWrongKey(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Clients[1].Start = second
	report, _ := reportOf(t, sc, func(p *sim.Process) {
		row := sim.Shared(p, "row", func() *int { return new(int) })
		increment := func(key string, takes time.Duration) {
			redlock.Do(p.Context(), p.Lock(), key, time.Minute, func(ctx context.Context, _ redlock.Token) error {
				read, _ := sim.Call(ctx, p, "A", "Get", func(time.Time) (int, error) { return *row, nil })
				p.Sleep(takes)
				_, err := sim.Call(ctx, p, "A", "Put", func(time.Time) (int, error) {
					p.Assert("no update is lost", *row == read, "one of c1 is")
					*row++
					return *row, nil
				})
				return err
			})
		}
		if p.Client() == "c2" {
			increment("right", 2*time.Second)
			return
		}
		increment("right", 0)
		p.Sleep(2 * time.Second)
		increment("wrong", 0)
	})
	report.fails(t, `c2 to A at \S+: Get → 1 .* c1 at \S+: gets the lock on "wrong" .* c1 to A at \S+: Put → 2 .* c2 to A at \S+: Put`)
}

func TestCallsShowThatTheLockWasRefused(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Clients[1].Start = second
	report, _ := reportOf(t, sc, func(p *sim.Process) {
		p.Lock().TryAcquire(p.Context(), "job", time.Minute)
		stays(2 * time.Second)(p)
	})
	report.fails(t, `c1 at \S+: gets the lock on "job" .* c2 at \S+: does not get the lock on "job": lock held by another`)
}
