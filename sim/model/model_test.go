package model_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// run runs one client, and returns the message with which that has failed, or "".
func run(w sim.Workload) (failure string) {
	defer func() {
		if v := recover(); v != nil {
			failure = fmt.Sprint(v)
		}
	}()
	sc := scenario.Plain(1, 1)
	sc.Until = 3600e9
	if _, err := sim.Run(sc, sim.Do(w)); err != nil {
		return err.Error()
	}
	return ""
}

func ends(outcome model.Outcome) func() model.Outcome { return func() model.Outcome { return outcome } }

func TestPossibleValues(t *testing.T) {
	for outcomes, want := range map[[2]model.Outcome][]int{
		{model.Done, model.Done}:       {2},
		{model.Done, model.Refused}:    {1},
		{model.Refused, model.Refused}: {0},
		{model.Done, model.Unknown}:    {1, 2},
		{model.Unknown, model.Done}:    {1, 2}, // the first may come late
		{model.Unknown, model.Unknown}: {0, 1, 2},
	} {
		run(func(p *sim.Process) {
			v := model.Variable[int](p, "n")
			model.Do(p, ends(outcomes[0]), v.Becomes(1))
			model.Do(p, ends(outcomes[1]), v.Becomes(2))
			read := model.Do(p, ends(model.Done), v.Becomes(3))
			model.Do(p, ends(model.Done), v.Becomes(4))
			if got := v.Possible(read); !slices.Equal(got, want) {
				t.Errorf("after %v: got %v, want %v", outcomes, got, want)
			}
		})
	}
}

func TestStaleValueFails(t *testing.T) {
	sees := func(outcome model.Outcome) string {
		return run(func(p *sim.Process) {
			model.Do(p, ends(model.Done), model.Variable[string](p, "order", 7).Becomes("paid"))
			model.Variable[string](p, "order", 7).Saw(model.Do(p, ends(outcome)), "")
		})
	}
	if got, want := sees(model.Done), `order 7 was "", but could only be "paid"`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := sees(model.Unknown); got != "" {
		t.Errorf("a call that has failed has shown no value: %s", got)
	}
}

func TestOneNameHasOneType(t *testing.T) {
	failure := run(func(p *sim.Process) {
		model.Variable[string](p, "n")
		model.Variable[int](p, "n")
	})
	if !strings.Contains(failure, "give each value a name of its own") {
		t.Errorf("got %q", failure)
	}
}

// A true register never fails, however its calls overlap, give up or take effect late.
func TestTrueRegisterPasses(t *testing.T) {
	type call struct {
		begins, effect, returns time.Duration
		writes                  bool
	}
	span := rapid.Map(rapid.IntRange(0, 9), func(n int) time.Duration { return time.Duration(n) * time.Second })
	calls := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) call {
		return call{span.Draw(t, "begins"), span.Draw(t, "effect"), span.Draw(t, "returns"), rapid.Bool().Draw(t, "writes")}
	}), 1, 12)
	rapid.Check(t, func(t *rapid.T) {
		drawn, stored := calls.Draw(t, "calls"), 0
		failure := run(func(p *sim.Process) {
			for i, c := range drawn {
				p.Go(func(p *sim.Process) {
					_ = p.Sleep(3 * c.begins)
					v, got, hasServed := model.Variable[int](p, "n"), 0, false
					var changes []model.Change
					if c.writes {
						changes = append(changes, v.Becomes(i+1))
					}
					made := model.Do(p, func() model.Outcome {
						p.Go(func(p *sim.Process) {
							_ = p.Sleep(c.effect)
							if got, hasServed = stored, true; c.writes {
								stored = i + 1
							}
						})
						if _ = p.Sleep(c.returns); hasServed {
							return model.Done
						}
						return model.Unknown
					}, changes...)
					v.Saw(made, got)
				})
			}
		})
		if failure != "" {
			t.Fatal(failure)
		}
	})
}
