package sweep

import (
	"slices"

	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/world"
)

// This file brings the setting of a cell to the programs that options start, such as users and hosts.

// optionsFor returns the options of runs whose setting is in a variable. It may change between two runs.
func (s *Sweep) optionsFor(setting *Setting) []world.Option {
	inCell := world.WithRules(func(r *config.Config) { r.Cell = func() map[string]int64 { return *setting } })
	return append(slices.Clip(s.Options), inCell)
}

// SettingOf returns the setting of the cell in which a process runs. Ok is false outside of a sweep.
func SettingOf(p *world.Process) (_ Setting, ok bool) {
	if cell := p.Rules().Cell; cell != nil {
		return cell(), true
	}
	return nil, false
}
