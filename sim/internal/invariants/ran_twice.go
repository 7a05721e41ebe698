package invariants

import (
	"slices"

	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/event"
	"driftlock/sim/scenario"
)

// A jobRun is one run of a scheduled job.
type jobRun struct {
	*history.Event
	due  *history.Event // the tick, as the client's clock has it
	step scenario.Step
}

// ranTwice finds scheduled jobs that ran twice for one tick.
func ranTwice(c *Checker) {
	first := map[[2]int64]jobRun{}        // by job and tick
	due := make(map[int16]*history.Event) // by client
	for _, e := range c.jobs {
		if e.Kind == history.Due {
			due[e.Client] = e
			continue
		}
		r := jobRun{e, due[e.Client], job(c, e)}
		tick := [2]int64{int64(r.Key), event.Tick(r.due)}
		if earlier, hasRun := first[tick]; hasRun {
			ranAgain(c, earlier, r)
		} else {
			first[tick] = r
		}
	}
}

// job returns the step of a client that runs a job.
func job(c *Checker, ran *history.Event) scenario.Step {
	steps := c.sc.Clients[ran.Client].Steps
	return steps[slices.IndexFunc(steps, func(s scenario.Step) bool { return s.Do == "tick" && s.Key == c.h.Text(ran.Key) })]
}

func ranAgain(c *Checker, o, r jobRun) {
	wall := func(r jobRun, at int64) int64 { return c.clients[r.Client].Wall.At(at) }
	excused := c.isExcused(scenario.RanTwice, suspect{runs: [2]jobRun{o, r}})
	v := Violation{Invariant: scenario.RanTwice, At: r.At, Key: r.step.Key, Excused: excused}
	v.Lease, v.Other = c.index.leaseDuring(r.Event, r.Key), c.index.leaseDuring(o.Event, o.Key)
	c.report(v, 1e9,
		"the job %q ran twice for one tick of %v: at %v on %s, whose clock showed %v, and at %v on %s, whose clock showed %v",
		r.step.Key, r.step.Every, o.At, c.client(o.Event), wall(o, o.At), r.At, c.client(r.Event), wall(r, r.At))
}
