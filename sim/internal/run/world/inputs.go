package world

import (
	"cmp"
	"math/bits"
	"slices"

	"driftlock/sim/internal/base/prng"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/run/inputs"
	"driftlock/sim/internal/run/notes"
	"driftlock/sim/scenario"
)

// This file has what the code draws in a run.

// Inputs returns the source of the values and actions that the run draws.
func (p *Process) Inputs() *inputs.Source {
	w := p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.inputs != nil {
		return w.inputs
	}
	w.inputs = inputs.New(&w.Scenario)
	w.inputs.Test = w.rules.Test
	if alarms := w.rules.Output.Alarms; alarms != nil {
		w.inputs.Misused = alarms.Misused
	}
	if w.rules.Output.Notes != nil {
		w.rules.Output.Notes.Inputs = w.inputs
	}
	return w.inputs
}

// actionOfCaller returns the step of simtest.Repeat for which the calling goroutine works, if the run is to note that.
func (w *World) actionOfCaller() *inputs.Step {
	if w.onMachines() {
		return w.driver.Action()
	}
	if !w.Mode().Survey { // it would take a stack for each call
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.inputs.StepOfCaller()
}

// NoteModelUse counts a use of package model for the action of the calling goroutine. It counts nothing after the end of
// the run, except in a function given to Cleanup.
func (p *Process) NoteModelUse(use notes.ModelUse) {
	w := p.w
	if w.rules.Output.Notes == nil || w.ending.over.Load() && !w.ending.cleaning.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	action := ""
	if step := w.inputs.StepOfCaller(); step != nil {
		action = step.Name
		if result := &step.Result; use.Calls > 0 {
			result.IsUnknown, result.IsRefused = use.Unknown > 0, use.Refused > 0
			result.IsDone = !result.IsUnknown && !result.IsRefused
		}
	}
	w.rules.Output.Notes.Model.Add(action, use)
}

// choiceBits is how many bits of their first choices clients repeat from each other, if the scenario's inputs say so. That is
// enough for the choices which lead to some work, and too few to give two clients the same token.
const choiceBits = 16

// Rand is documented in package sim.
func (p *Process) Rand(label string, below int64) int64 {
	nth, chosenBits := p.countRand(label, below)
	sc := &p.w.Scenario
	seed, client := sc.Seed, p.client.ID
	if below <= inputs.MostChoices && sc.Inputs.Seed != 0 {
		seed = sc.Inputs.Seed
		like := slices.IndexFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == sc.Inputs.Like })
		if like >= 0 && !p.client.Conf.Host && chosenBits <= choiceBits {
			client = like
		}
	}
	hash := uint64(history.Hash(0).Text(label))
	return prng.Below(prng.Key(seed, prng.ProcessRand, uint64(client)<<16|uint64(p.n), hash, nth), below)
}

// countRand returns the number of a draw among those with its label, and how many bits the choices of the process have so far.
func (p *Process) countRand(label string, below int64) (nth uint64, chosenBits int) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.drawn == nil {
		p.drawn = map[string]uint64{}
	}
	p.drawn[label]++
	if below <= inputs.MostChoices {
		p.chosenBits += bits.Len64(uint64(below - 1))
	}
	if notes := p.w.rules.Output.Notes; notes != nil && below > 1 {
		notes.FewestChoices = min(cmp.Or(notes.FewestChoices, below), below)
	}
	return p.drawn[label], p.chosenBits
}
