package world

import (
	"cmp"
	"math/bits"
	"slices"

	"driftlock/internal/model/inputs"
	"driftlock/sim/draw"
	"driftlock/sim/history"
	"driftlock/sim/scenario"
)

// This file has what the code draws in a run.

func init() {
	inputs.Of = func(p inputs.Process) *inputs.Source { return p.(*Process).w.inputSource() }
}

func (w *World) inputSource() *inputs.Source {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.inputs != nil {
		return w.inputs
	}
	w.inputs = inputs.New(&w.Scenario)
	w.inputs.Test, w.inputs.Misused = w.rules.Test, w.rules.OnMisuse
	if w.rules.Notes != nil {
		w.rules.Notes.Inputs = w.inputs
	}
	return w.inputs
}

// A randCount says how much a process has drawn with one label.
type randCount struct {
	draws uint64
	bits  int
}

// A draw among up to mostChoices numbers follows the scenario's inputs. Clients repeat each other's first choiceBits of a
// label. That is enough for the choices which lead to some work, and too few to give two clients the same token.
const mostChoices, choiceBits = 100, 15

// Rand returns a random number from 0 to below-1. The nth number for a label depends only on the scenario,
// the process, the label and n, so other draws don't change it. simtest.Check explores such choices, but only
// those of simtest.Input are printed and shrunk.
func (p *Process) Rand(label string, below int64) int64 {
	count := p.countRand(label, below)
	sc := &p.w.Scenario
	seed, client := sc.Seed, p.client.ID
	if below <= mostChoices && sc.Inputs.Seed != 0 {
		seed = sc.Inputs.Seed
		like := slices.IndexFunc(sc.Clients, func(c scenario.Client) bool { return c.Name == sc.Inputs.Like })
		if like >= 0 && !p.client.Conf.Host && count.bits <= choiceBits {
			client = like
		}
	}
	hash := uint64(history.Hash(0).Text(label))
	return draw.Below(draw.Key(seed, draw.ProcessRand, uint64(client)<<16|uint64(p.n), hash, count.draws), below)
}

func (p *Process) countRand(label string, below int64) randCount {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.drawn == nil {
		p.drawn = map[string]randCount{}
	}
	count := randCount{p.drawn[label].draws + 1, p.drawn[label].bits + bits.Len64(uint64(below-1))}
	p.drawn[label] = count
	if notes := p.w.rules.Notes; notes != nil && below > 1 {
		notes.FewestChoices = min(cmp.Or(notes.FewestChoices, below), below)
	}
	return count
}
