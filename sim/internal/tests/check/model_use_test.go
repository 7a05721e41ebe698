package check_test

import (
	"slices"
	"testing"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/simtest"
)

func TestModelThatIsToldTooLittle(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	const unjudged, unknownPut, unknownGet = `\[unjudged-model\]`, `\[unknown-outcome:put\]`, `\[unknown-outcome:get\]`
	for name, c := range map[string]struct {
		put, get model.Outcome
		callsSaw bool
		want     []string
	}{
		"all is told":    {model.Done, model.Done, true, []string{`[1-9]\d* reads matched the model`, "!Unknown", "!Warning"}},
		"refused writes": {model.Refused, model.Done, true, []string{"!Warning"}},
		"unknown writes": {model.Unknown, model.Done, true, []string{unknownPut, "!" + unknownGet, "!" + unjudged}},
		"unknown reads":  {model.Done, model.Unknown, true, []string{unjudged, unknownGet, "!" + unknownPut}},
		"refused reads":  {model.Done, model.Refused, true, []string{unjudged, "!unknown-outcome"}},
		"no call of Saw": {model.Done, model.Done, false, []string{unjudged, "!unknown-outcome"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := check(t, oneClient().Calm(), 5, func(p *sim.Process) {
				v := model.Variable[int](p, "n")
				simtest.Repeat(p, map[string]func(){
					"put": func() { model.Do(p, func() model.Outcome { return c.put }, v.Becomes(0)) },
					"get": func() {
						if call := model.Do(p, func() model.Outcome { return c.get }); c.callsSaw {
							v.Saw(call, 0)
						}
					},
				})
			})
			if slices.Contains(c.want, unjudged) {
				r.isRejected(t, c.want...)
			} else {
				r.passes(t, c.want...)
			}
		})
	}
}
