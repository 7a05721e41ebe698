// Package tune chooses the settings of a lock, by formula and by experiment.
//
// # Which TTL and drift factor?
//
// A [Question] describes your clocks. [Question.Settings] chooses a TTL and the lock's options for a piece of work, and
// [Question.Answer] calculates the drift factor for a TTL that you have chosen. "replay tune" gives the same answers.
// [Answer.Try] runs the lock in the simulator with that factor, and with smaller ones.
//
// # Experiments
//
// An [Experiment] runs the lock, or your workload, with every combination of some settings, as
// "replay tune --sweep" does. This one has an axis of its own, the length of the work:
//
//	work := tune.Vary("work", 5*time.Second, 9600*time.Millisecond, 10*time.Second)
//	result, err := tune.Experiment{
//		Axes: []tune.Dimension{
//			tune.Factors(0.001, 0.01, 0.02, 0.05), work,
//			tune.TTLs(10 * time.Second), tune.Drifts(1 * clock.Percent), // one value: fixed
//		},
//		Workload: func(p *sim.Process, s tune.Setting) {
//			lock := p.Lock() // has the factor of the cell
//			if token, err := lock.Acquire(p.Context(), "job", s.TTL()); err == nil {
//				p.Sleep(work.In(s))
//				lock.Release(p.Context(), "job", token)
//			}
//		},
//	}.Run(context.Background())
//	if err != nil {
//		log.Fatal(err)
//	}
//	fmt.Print(result) // a table; tune.Save("report", result) writes CSV, JSON and plots
//
// Each [grid.Cell] of the result (package driftlock/sim/tune/grid) has safety (violations, worst margin,
// a command that replays a violation) and cost (usable share of the TTL, acquire latency, lost leases).
// It also counts the workload's calls of p.Reached, with a column for each name.
// A cell in which no lease came near its deadline shows nothing, and is marked so: add [Pauses] or
// [Losses] if your code renews its leases. The scenarios are adversarial, so a rate of violations is
// not a probability in production.
//
// A workload that uses goroutines, package time or a Redis client runs in a test, with
//
//	Options: []sim.Option{simtest.InBubble(t)}
//
// With the import of [driftlock/sim/simtest/full], package time drifts too.
package tune
