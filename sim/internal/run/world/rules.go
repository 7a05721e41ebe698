package world

import (
	"driftlock/sim/internal/run/config"
	"driftlock/sim/internal/run/history"
)

// runOf implements config.Run.
type runOf struct{ p *Process }

func (r runOf) Config() *config.Config { return r.p.w.Rules() }

func (r runOf) History() *history.History {
	r.p.w.driver.Enter(r.p, history.Looked, "the faults so far")
	return &r.p.w.History
}

// WithRules changes how a run is judged. Only package simtest can use it: see its options.
func WithRules(change func(*config.Config)) Option { return func(o *options) { change(&o.rules) } }

// RulesOf returns what the options of package simtest among opts have set.
func RulesOf(opts ...Option) config.Config {
	var o options
	for _, apply := range opts {
		apply(&o)
	}
	return o.rules
}

// Rules returns what the options of package simtest have set for this run.
func (w *World) Rules() *config.Config { return &w.rules }

// nameLockKeys records which keys are locks, because the verdict knows only the history.
func (w *World) nameLockKeys() {
	for _, pattern := range w.rules.LockKeys {
		w.Note(&history.Event{Kind: history.Named, Client: -1, Node: -1, Proc: -1, Key: w.History.Number(pattern)})
	}
}
