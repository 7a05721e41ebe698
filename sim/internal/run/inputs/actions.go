package inputs

import (
	"slices"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/base/savedinput"
	"driftlock/sim/internal/run/rules"
)

// This file draws sequences of actions. A bug may need one action many times, or a state that another action keeps
// undoing, and an even mix of all rarely gets there. So each run has a mix of its own, which all its processes share.

// A mix says how the sequences of a run are drawn.
type mix struct {
	choices []string // each action, as often as it should be chosen
	longest int64
	mean    int64          // unless it is 0, the lengths have a geometric distribution with this mean, and no longest
	pace    clock.Duration // the waits are up to three times that
}

// paces let actions race, follow each other closely, or leave time for timers and TTLs.
var paces = []time.Duration{0, 0, 10 * time.Millisecond, time.Second, time.Second, 10 * time.Second}

// mixOf draws that of the run: all actions in a quarter of the runs, and otherwise about half of them. In another quarter,
// one of those is chosen three times as often as the others together.
func (s *Source) mixOf(names []string) mix {
	below := func(label string, n int) int64 { return prng.Below(s.key("mix", label, 0), int64(n)) }
	const all, repeats = 0, 1
	form, favourite := below("form", 4), names[below("favourite", len(names))]
	m := mix{longest: 16, pace: clock.Duration(paces[below("pace", len(paces))])}
	if m.mean = int64(s.sc.Inputs.Steps); m.mean > 0 {
		const meansToFit = 4
		faultsEnd := min(rules.RecoveryFrom(s.sc), int64(s.sc.Until))
		m.pace = min(m.pace, clock.Duration(time.Duration(faultsEnd/(2*meansToFit*m.mean)).Truncate(time.Millisecond)))
		if below("even", 2) == 0 { // as in rapid
			form = all
		}
	}
	for _, name := range names {
		if form == all || name == favourite || below("has "+name, 2) == 1 {
			m.choices = append(m.choices, name)
		}
	}
	if form == repeats {
		m.choices = append(m.choices, slices.Repeat([]string{favourite}, 3*len(m.choices))...)
		m.longest = 64
	}
	return m
}

func (m mix) sequence(key uint64) (actions []savedinput.Action) {
	random := prng.NewStream(key)
	for range m.length(&random) {
		name := m.choices[prng.Below(random.Next(), int64(len(m.choices)))]
		actions = append(actions, savedinput.Action{Name: name, After: m.pace * clock.Duration(prng.Below(random.Next(), 4))})
	}
	return actions
}

func (m mix) length(random *prng.Stream) int64 {
	if m.mean == 0 {
		return 1 + prng.Below(random.Next(), m.longest)
	}
	n := int64(1)
	for prng.Below(random.Next(), m.mean) > 0 {
		n++
	}
	return n
}
