package bubble_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"github.com/jonboulle/clockwork"
	"pgregory.net/rapid"
)

// TestPausedTimersConform: with pauses, a program sees the same on Process.Clock as on package time, whose timers on a
// machine are those of Go's runtime. No program depends on the order of goroutines, or on a select's random choice.
func TestPausedTimersConform(t *testing.T) {
	machines.Need(t)
	steps := rapid.Custom(func(t *rapid.T) timerStep {
		ops := []string{"poll", "select", "sleep", "func", "call", "reset", "stop"}
		return timerStep{
			Op:      rapid.SampledFrom(ops).Draw(t, "op"),
			Timer:   rapid.IntRange(0, 2).Draw(t, "timer"),
			Seconds: rapid.IntRange(1, 9).Draw(t, "seconds"),
		}
	})
	rapid.Check(t, func(rt *rapid.T) {
		seconds := func(name string) clock.Duration {
			return clock.Duration(rapid.IntRange(1, 12).Draw(rt, name)) * second
		}
		sc := scenario.Plain(1, 1)
		sc.Seed, sc.Until = rapid.Uint64().Draw(rt, "seed"), clock.Duration(time.Hour)
		sc.Clients[0].Clock.Rate = clock.Ratio(rapid.Int64Range(99, 101).Draw(rt, "rate"), 100)
		sc.Faults = []scenario.Fault{{Kind: "pause", On: "c1", At: seconds("at") - second/3, For: seconds("for")}}
		kinds := []scenario.AimedKind{"pause-before", "pause-before-reply", "pause-after-reply"}
		kind := rapid.SampledFrom(kinds).Draw(rt, "aimed")
		sc.Aimed = []scenario.Aimed{{Kind: kind, On: "c1", For: seconds("aimed for")}}
		program := rapid.SliceOfN(steps, 1, 16).Draw(rt, "program")

		seenOn := func(clockOf func(*sim.Process) clockwork.Clock) (seen []string) {
			code := func(p *sim.Process) { seen = runTimerSteps(p, clockOf(p), program) }
			if _, err := sim.Run(sc, simtest.InBubble(t), sim.Do(code)); err != nil {
				rt.Fatal(err)
			}
			return seen
		}
		want := seenOn(func(*sim.Process) clockwork.Clock { return clockwork.NewRealClock() })
		if got := seenOn((*sim.Process).Clock); !slices.Equal(got, want) {
			rt.Fatalf("Process.Clock: %q\npackage time:  %q", got, want)
		}
	})
}

type timerStep struct {
	Op             string
	Timer, Seconds int
}

// runTimerSteps runs a program on a clock, and returns what each step has observed, and when.
func runTimerSteps(p *sim.Process, c clockwork.Clock, program []timerStep) (seen []string) {
	conn, err := simredis.Dialer(p, "A")(p.Context(), "", "")
	if err != nil {
		p.Fatalf("%v", err)
	}
	defer conn.Close()
	start, odd := c.Now(), 10*time.Nanosecond
	about := func(seconds int) time.Duration { // so that no two timers are due at once
		odd *= 2
		return time.Duration(seconds)*time.Second + odd
	}
	timers := []clockwork.Timer{c.NewTimer(about(7)), c.NewTimer(about(3)), c.NewTimer(about(5))}
	ticker := c.NewTicker(1414213562) // √2 s, so that no tick coincides with a timer
	defer ticker.Stop()
	see := func(what any) { seen = append(seen, fmt.Sprint(what, " at ", c.Since(start))) }
	poll := func(ch <-chan time.Time) {
		select {
		case due := <-ch:
			see(due.Sub(start))
		default:
			see("nothing")
		}
	}
	hasSelected := false
	for _, s := range program {
		switch timer, d := timers[s.Timer], about(s.Seconds); s.Op {
		case "poll":
			poll(timer.Chan())
			poll(ticker.Chan())
		case "select":
			poll(timer.Chan()) // so that the select blocks
			ctx, cancel := clock.WithTimeout(p.Context(), c, d+time.Nanosecond*5)
			select {
			case due := <-timer.Chan():
				see(due.Sub(start))
			case due := <-c.After(d):
				see(due.Sub(start))
			case <-ctx.Done():
				see("timeout")
			}
			cancel()
			hasSelected = true
		case "sleep":
			c.Sleep(d)
		case "func":
			done := make(chan struct{})
			c.AfterFunc(d, func() { close(done) })
			<-done
		case "call":
			fmt.Fprint(conn, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
			_, err := conn.Read(make([]byte, 16))
			see(err)
			// A timer that has lost a select stays in the runtime's heap, and a poll does not fire it there. So in real
			// Go too, a goroutine that a reply wakes after a pause may find the channel of an overdue timer empty.
			if hasSelected {
				c.Sleep(time.Millisecond)
			}
		case "reset":
			see(timer.Reset(d))
		case "stop":
			see(timer.Stop())
		}
	}
	return seen
}
