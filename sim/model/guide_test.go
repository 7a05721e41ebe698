package model_test

import (
	"fmt"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/model"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// This file runs a user like that of docs/testing.md, on a service in memory.

var (
	put func(id int, text string) model.Outcome
	get func(id int) (string, model.Outcome)
)

func user(p *sim.Process) {
	ids := rapid.IntRange(1, 2) // few, so that users meet
	simtest.Repeat(p, map[string]func(){
		"put": func() {
			id, text := simtest.Input(p, ids, "id"), fmt.Sprint(p.Rand("text", 1<<40))
			profile := model.Variable[string](p, "profile", id)
			model.Do(p, func() model.Outcome { return put(id, text) }, profile.Becomes(text))
		},
		"get": func() {
			id, text := simtest.Input(p, ids, "id"), ""
			call := model.Do(p, func() (outcome model.Outcome) {
				text, outcome = get(id)
				return outcome
			})
			model.Variable[string](p, "profile", id).Saw(call, text)
		},
	})
}

// checkProfiles stores each profile under a key.
func checkProfiles(t *testing.T, keyOf func(id int) int) {
	simtest.Check(t, sim.Service().Calm().Nodes(0, 0).Clients(1, 1), func(p *sim.Process) {
		stored := map[int]string{}
		put = func(id int, text string) model.Outcome {
			stored[keyOf(id)] = text
			return model.Done
		}
		get = func(id int) (string, model.Outcome) { return stored[keyOf(id)], model.Done }
		user(p)
	})
}

func TestGuide(t *testing.T) {
	testkit.Thorough(t)
	checkProfiles(t, func(id int) int { return id })
}

func TestGuideWithOneKeyForAll(t *testing.T) {
	child.Fails(t, func() { checkProfiles(t, func(int) int { return 0 }) }, `profile \d was "\d+", but could only be`)
}
