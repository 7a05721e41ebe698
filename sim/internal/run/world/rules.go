package world

import (
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/config"
)

// Rules returns what the options of package simtest have set for the run.
func (p *Process) Rules() *config.Config { return p.w.Rules() }

// History returns the history so far. It is valid until the caller blocks.
func (p *Process) History() *history.History {
	p.w.driver.Enter(p, history.Looked, "the faults so far")
	return &p.w.History
}

// WithRules changes how a run is judged. The options of package simtest are made with it.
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
