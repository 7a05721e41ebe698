package sim_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

const setTTL = 10 * time.Second

// staleWrites runs code on three clients, and counts the stale writes to the resource "row".
func staleWrites(t rapid.TB, isDeclared bool, code sim.Workload, faults ...scenario.Fault) (n int) {
	sc := scenario.Plain(3, 1)
	sc.Faults = faults
	sc.Until = clock.Duration(3 * time.Minute)
	if isDeclared {
		sc.Resources = []scenario.ResourceConfig{{Name: "row"}}
	}
	h, err := sim.Run(sc, sim.Do(code))
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range sim.Check(h).Violations {
		if v.Invariant == scenario.StaleWrite {
			n++
		}
	}
	return n
}

// acquireInOrder takes keys one after another, renews none, and returns the function that releases them.
func acquireInOrder(p *sim.Process, keys ...string) (release func()) {
	tokens := map[string]redlock.Token{}
	for _, key := range keys {
		tokens[key], _ = p.Lock().Acquire(p.Context(), key, setTTL)
	}
	return func() {
		for _, key := range keys {
			p.Lock().Release(p.Context(), key, tokens[key])
		}
	}
}

// c1 outlasts all its keys, and writes after c2. That is stale exactly if the two have a key in common, in whatever order
// they have got their keys. c3 makes every key a contended one.
func TestWriteUnderASetIsStaleInAnyOrder(t *testing.T) {
	t.Parallel()
	all := []string{"a", "b", "c", "d"}
	keys := rapid.SliceOfNDistinct(rapid.SampledFrom(all), 1, len(all), rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		first, second := keys.Draw(t, "keys of c1"), keys.Draw(t, "keys of c2")
		isDeclared := rapid.Bool().Draw(t, "declared")
		releasesFirst := rapid.Bool().Draw(t, "c1 releases before its write")
		got := staleWrites(t, isDeclared, func(p *sim.Process) {
			switch p.Client() {
			case "c1":
				release := acquireInOrder(p, first...)
				p.Sleep(3 * setTTL)
				if releasesFirst {
					release()
					p.Sleep(time.Second)
				}
				p.Resource("row").Write(p.Context())
			case "c2":
				p.Sleep(2 * setTTL)
				defer acquireInOrder(p, second...)()
				p.Resource("row").Write(p.Context())
			case "c3":
				p.Sleep(5 * setTTL)
				acquireInOrder(p, all...)()
			}
		})
		want := 0
		if slices.ContainsFunc(first, func(key string) bool { return slices.Contains(second, key) }) {
			want = 1
		}
		if got != want {
			t.Fatalf("%d stale writes, want %d", got, want)
		}
	})
}

// Each write is made under a valid lock on "row". The lock on "other" may have expired, and another client may have it.
func TestOneValidLockKeepsWritesApart(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	seconds := rapid.Map(rapid.IntRange(0, 25), func(n int) time.Duration { return time.Duration(n) * time.Second })
	rapid.Check(t, func(t *rapid.T) {
		type plan struct {
			Start, BeforeRow, BeforeWrite time.Duration
			IsRowInner                    bool
		}
		plans := map[string]plan{}
		for _, client := range []string{"c1", "c2", "c3"} {
			plans[client] = plan{
				Start:       seconds.Draw(t, "start"),
				BeforeRow:   seconds.Draw(t, "before the lock on the row"),
				BeforeWrite: seconds.Draw(t, "before the write"),
				IsRowInner:  rapid.Bool().Draw(t, "the lock on the row is the inner one"),
			}
		}
		got := staleWrites(t, rapid.Bool().Draw(t, "declared"), func(p *sim.Process) {
			plan := plans[p.Client()]
			p.Sleep(plan.Start)
			if plan.IsRowInner {
				defer acquireInOrder(p, "other")()
				p.Sleep(plan.BeforeRow)
			}
			redlock.Do(p.Context(), p.Lock(), "row", setTTL, func(ctx context.Context, _ redlock.Token) error {
				if !plan.IsRowInner {
					defer acquireInOrder(p, "other")()
				}
				p.Sleep(plan.BeforeWrite)
				return p.Resource("row").Write(ctx)
			})
		})
		if got != 0 {
			t.Fatalf("%d stale writes, want none", got)
		}
	})
}

// The server forgets the lock of c1 on "other", and c2 gets it and writes first. The lock on "row" still orders the
// two writes.
func TestLostLockBesideAValidOne(t *testing.T) {
	t.Parallel()
	flush := scenario.Fault{Kind: "flush", On: "A", At: clock.Duration(time.Second)}
	for _, isDeclared := range []bool{false, true} {
		got := staleWrites(t, isDeclared, func(p *sim.Process) {
			switch p.Client() {
			case "c1":
				defer acquireInOrder(p, "other")()
				p.Sleep(4 * time.Second)
				defer acquireInOrder(p, "row")()
			case "c2":
				p.Sleep(2 * time.Second)
				defer acquireInOrder(p, "other", "row")()
			default:
				return
			}
			p.Resource("row").Write(p.Context())
		}, flush)
		if got != 0 {
			t.Errorf("declared=%v: %d stale writes, want none", isDeclared, got)
		}
	}
}

// Each client takes its job from a queue, under a lock that it releases before it does the job. The first job takes longest.
func TestReleasedLockProtectsNoWrite(t *testing.T) {
	t.Parallel()
	for _, isDeclared := range []bool{false, true} {
		got := staleWrites(t, isDeclared, func(p *sim.Process) {
			number := time.Duration(p.Client()[1] - '0')
			p.Sleep(number * time.Second)
			releaseQueue := acquireInOrder(p, "queue")
			defer acquireInOrder(p, "job of "+p.Client())()
			releaseQueue()
			p.Sleep((8 - 2*number) * time.Second)
			p.Resource("row").Write(p.Context())
		})
		if got != 0 {
			t.Errorf("with isDeclared %v: %d stale writes, want none", isDeclared, got)
		}
	}
}
