package judge

import (
	"maps"
	"path/filepath"
	"slices"

	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/outcome"
	"driftlock/sim/internal/run/rules"
)

// This file notices machines that share a file. They all have the real disk, whereas each replica has its own.

// createdPaths has the real paths that runs have created. It is false for a folder with another such path in it.
type createdPaths map[string]bool

// maxCreatedPaths bounds the memory for code that makes new files in each run.
const maxCreatedPaths = 100_000

// notePaths remembers the paths that a run has created, because later runs find them there. A folder that only holds such
// paths is no state by itself.
func (j Judge) notePaths(o *outcome.Outcome) {
	for path, use := range o.Notes.Paths {
		_, isKnown := j.createdPaths[path]
		if !use.IsCreated || len(j.createdPaths) > maxCreatedPaths {
			continue
		}
		if !isKnown {
			j.createdPaths[path] = true
		}
		j.createdPaths[filepath.Dir(path)] = false
	}
}

// sharedPath finds the paths that a run has created, and that two machines have used in this one.
func (j Judge) sharedPath(o *outcome.Outcome) (w coverage.Warnings) {
	for _, path := range slices.Sorted(maps.Keys(o.Notes.Paths)) {
		if users := o.Notes.Paths[path].Machines; len(users) > 1 && j.createdPaths[path] {
			w.AddIf(true, rules.SharedPath, "%s and %s both used %q, which a run has created. All machines and runs share the real "+
				"disk, and replicas do not: give each machine a new folder in each run.", users[0], users[1], path)
		}
	}
	return w
}
