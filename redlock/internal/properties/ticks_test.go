package properties

import (
	"context"
	"errors"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
	"pgregory.net/rapid"
)

// OncePerTick when clocks differ, or a job or a replica fails, in the simulator.

const tick = 10 * time.Second

// TestEachTickRunsOnce: replicas share a schedule. If their wall clocks are less than a tick apart, OncePerTick runs the job
// exactly once for each tick, however late in the tick a replica calls it.
func TestEachTickRunsOnce(t *testing.T) {
	machines.Exclude(t)
	partOfTick := rapid.SampledFrom([]time.Duration{0, tick * 9 / 10, tick / 2, tick / 5})
	rapid.Check(t, func(rt *rapid.T) {
		sc := scenario.Plain(rapid.IntRange(2, 3).Draw(rt, "replicas"), 3)
		ticks := rapid.SampledFrom([]int{2, 2, 2, 3, 12}).Draw(rt, "ticks")
		sc.Until = clock.Duration(time.Duration(ticks+2) * tick)
		late := map[string]time.Duration{}
		for i := range sc.Clients {
			c := &sc.Clients[i]
			c.ProgramClock = scenario.Wall
			c.Clock.Offset = clock.Duration(partOfTick.Draw(rt, "the clock of "+c.Name+" is ahead by"))
			late[c.Name] = partOfTick.Draw(rt, c.Name+" calls late by") + time.Duration(i)*100*ms
		}
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			runs := p.Shared("runs of each tick", func() any { return make([]int, ticks) }).([]int)
			ctx, lock := clockwork.AddToContext(p.Context(), p.Clock()), p.Lock()
			first := p.Clock().Now().Truncate(tick).Add(tick)
			for n := range ticks {
				p.Sleep(p.Clock().Until(first.Add(time.Duration(n)*tick + late[p.Client()])))
				_, err := redlock.OncePerTick(ctx, lock, "report", tick, func(context.Context, redlock.Token) error {
					runs[n]++
					return nil
				})
				if ctx.Err() == nil && (err != nil || runs[n] != 1) {
					p.Fatalf("the job has run %d times for tick %d; error: %v", runs[n], n, err)
				}
			}
		})
	})
}

// TestLongJobNeverOverlaps: a job may take longer than a tick. OncePerTick keeps its lock until the job returns, and the
// other replica leaves out the ticks in between.
func TestLongJobNeverOverlaps(t *testing.T) {
	machines.Exclude(t)
	const tick = 2 * time.Second
	rapid.Check(t, func(rt *rapid.T) {
		lasts := time.Duration(rapid.IntRange(1, 50).Draw(rt, "the job in tenths of a tick")) * tick / 10
		simtest.Run(t, rt, scenario.Plain(2, 3), func(p *sim.Process) {
			isRunning := p.Shared("whether the job runs", func() any { return new(bool) }).(*bool)
			job := func(context.Context, redlock.Token) error {
				if *isRunning {
					p.Fatalf("the job begins while its last run has not ended")
				}
				*isRunning = true
				p.Sleep(lasts)
				*isRunning = false
				return nil
			}
			ctx, lock := clockwork.AddToContext(p.Context(), p.Clock()), p.Lock()
			for range 3 {
				p.Sleep(p.Clock().Until(p.Clock().Now().Truncate(tick).Add(tick)))
				if _, err := redlock.OncePerTick(ctx, lock, "report", tick, job); err != nil {
					p.Fatalf("OncePerTick returns %v", err)
				}
			}
		})
	})
}

// awaitSlot waits until a replica calls in the n-th tick of the run: c1 after a second, and c2 when c1 is done.
func awaitSlot(p *sim.Process, n int) {
	slot := map[string]time.Duration{"c1": time.Second, "c2": 4 * time.Second}[p.Client()]
	p.Sleep(time.Duration(n)*tick + slot - p.TrueTime())
}

// TestTickOutlivesItsJob: a job may fail, panic or lose its lock, and a replica may give up at any moment of its call. A job
// that has begun has used its tick, however it ends, and its replica gets its result. A replica that gives up before the job
// begins leaves the tick to the other. The next tick runs as usual.
func TestTickOutlivesItsJob(t *testing.T) {
	machines.Exclude(t)
	const ticks = 2
	anyFates := rapid.SliceOfN(rapid.SampledFrom([]fate{givesUp, fails, panics, losesLock, succeeds}), ticks, ticks)
	rapid.Check(t, func(rt *rapid.T) {
		fates := map[string][]fate{"c1": anyFates.Draw(rt, "fates of c1"), "c2": anyFates.Draw(rt, "fates of c2")}
		patience := share(rt, "patience", 8*latency) // the job begins after two round trips
		simtest.Run(t, rt, steady(rt, 2), mustFinish(func(p *sim.Process) {
			runs, lock := sim.Shared(p, "runs of each tick", func() *[ticks]int { return new([ticks]int) }), p.Lock()
			for n, f := range fates[p.Client()] {
				awaitSlot(p, n)
				ctx, cancel := context.WithCancelCause(p.Context())
				defer cancel(nil)
				if f == givesUp {
					p.Clock().AfterFunc(patience, func() { cancel(errGaveUp) })
				}
				hasBegun := false
				err := catch(func() error {
					ran, err := redlock.OncePerTick(ctx, lock, "k", tick, func(ctx context.Context, token redlock.Token) error {
						hasBegun = true
						runs[n]++
						p.Sleep(time.Second)
						return f.endWork(ctx, lock, token)
					})
					if ran != hasBegun {
						p.Fatalf("the job has begun: %v; OncePerTick returns %v, %v", hasBegun, ran, err)
					}
					return err
				})
				var want error
				if hasBegun {
					want = f.result()
				} else if errors.Is(err, errGaveUp) {
					continue
				}
				if !errors.Is(err, want) || runs[n] != 1 {
					p.Fatalf("the job has run %d times for tick %d; OncePerTick returns %v, want %v", runs[n], n, err, want)
				}
			}
		}))
	})
}

// TestTickOutlivesItsReplica: c1 crashes during a long job, or gives up and takes long to wind down. That tick is not repeated,
// and c2 runs no job beside the job of c1. It runs each tick again once that job has been over for a tick.
func TestTickOutlivesItsReplica(t *testing.T) {
	machines.Exclude(t)
	rapid.Check(t, func(rt *rapid.T) {
		sc, jobEnds := steady(rt, 2), 2*time.Second+share(rt, "length of the job", 2*tick)
		if rapid.Bool().Draw(rt, "c1 crashes") {
			sc.Faults = []scenario.Fault{{Kind: "crash", On: "c1", At: clock.Duration(jobEnds)}}
		}
		simtest.Run(t, rt, sc, mustFinish(func(p *sim.Process) {
			lock := p.Lock()
			if p.Client() == "c1" {
				awaitSlot(p, 0)
				ctx, cancel := clock.WithTimeout(p.Context(), p.Clock(), time.Second)
				defer cancel()
				redlock.OncePerTick(ctx, lock, "k", tick, func(context.Context, redlock.Token) error {
					return p.Sleep(jobEnds + ms - p.TrueTime())
				})
				return
			}
			for n := range 4 {
				awaitSlot(p, n)
				mustRun := p.TrueTime() > jobEnds+tick
				ran, err := redlock.OncePerTick(p.Context(), lock, "k", tick, func(context.Context, redlock.Token) error {
					if n == 0 || p.TrueTime() < jobEnds {
						p.Fatalf("c1 runs tick 0 until %v, and c2 runs tick %d at %v", jobEnds, n, p.TrueTime())
					}
					return nil
				})
				if err != nil || mustRun && !ran {
					p.Fatalf("c1 runs tick 0 until %v, and for tick %d, OncePerTick returns %v, %v", jobEnds, n, ran, err)
				}
			}
		}))
	})
}
