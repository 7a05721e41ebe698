package main

import (
	"fmt"
	"time"

	"driftlock/clock"
	"driftlock/internal/harness/sweep"
	"driftlock/internal/job"
	"driftlock/internal/model/arith"
	"driftlock/redlock"
	"driftlock/sim/tune"
)

// withBuffer corrects an answer, which is for the default drift buffer, for that of --buffer.
func (t *tuner) withBuffer(a tune.Answer) tune.Answer {
	setting := t.plan.Setting(0)
	buffer := time.Duration(setting[sweep.Buffer])
	if needed := tune.Factor(setting.Needed()); buffer < time.Millisecond && needed > a.Factor {
		a.Factor = tune.Factor(arith.RoundUp(int64(needed), 2))
		fmt.Fprintf(prose(t.cmd), "Note: With a buffer of %v, the factor must also cover Redis' rounding.\n", buffer)
	}
	a.Usable = redlock.Trust(a.TTL, int64(a.Factor), buffer)
	return a
}

// printAnswer prints the factor to use. If the clocks were given by their drift, so is the reason.
func (t *tuner) printAnswer(a tune.Answer) {
	if t.plan.Axis(sweep.Drift).Values == nil {
		fmt.Fprintln(prose(t.cmd), a)
		return
	}
	drift, _ := t.cmd.Flags().GetString("drift")
	fmt.Fprintf(prose(t.cmd), `  redlock.WithClockDriftFactor(%v)

Why:  In the worst case the server's clock runs %s fast and the holder's as slow.
      Together that takes %v of any TTL. tune never advises less than the default.
Cost: Of a %v lock you may use %v.
If:   No clock jumps, or is corrected at a higher rate.

`, a.Factor, drift, a.Needed, a.TTL, a.Usable)
}

// answerJSON is what --json prints about an answer. Factors are decimals, as in scenarios.
type answerJSON struct {
	Factor string         `json:"factor"`
	Needed string         `json:"needed"`
	TTL    clock.Duration `json:"ttl"`
	Shift  clock.Duration `json:"shift"`
	Usable clock.Duration `json:"usable"`
	Trials []trialJSON    `json:"trials,omitempty"`
}

type trialJSON struct {
	Factor     string `json:"factor"`
	Runs       int    `json:"runs"`
	Violations int    `json:"violations"`
}

func newAnswerJSON(a tune.Answer) *answerJSON {
	return &answerJSON{
		Factor: a.Factor.String(),
		Needed: a.Needed.String(),
		TTL:    clock.Duration(a.TTL),
		Shift:  clock.Duration(a.Shift),
		Usable: clock.Duration(a.Usable),
	}
}

// try runs the sweep, and prints only how often the lock fails with each factor.
func (t *tuner) try() error {
	const runs = 1000
	t.plan.Runs = runs
	cells, err := t.plan.Tallies(t.cmd.Context())
	if err != nil {
		return err
	}
	var trials []tune.Trial
	for i, cell := range cells {
		factor := tune.Factor(t.plan.Setting(i)[sweep.Factor])
		trials = append(trials, tune.Trial{Factor: factor, Runs: cell.Runs, Broken: cell.Violations})
	}
	if t.json {
		for _, trial := range trials {
			t.answer.Trials = append(t.answer.Trials, trialJSON{trial.Factor.String(), trial.Runs, trial.Broken})
		}
		err = job.WriteJSON(t.cmd.OutOrStdout(), t.answer)
	} else {
		_, err = fmt.Fprintf(prose(t.cmd), "Tried in %d adversarial runs each; the rates are not "+
			"probabilities in production:\n\n%s", runs, tune.Curve(trials))
	}
	if last := trials[len(trials)-1]; last.Broken > 0 {
		return fmt.Errorf("%d runs had a violation with a factor of %v: please report this with the command",
			last.Broken, last.Factor)
	}
	return err
}
