package repotest

import (
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/recorded"
	"driftlock/sim"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestHashes compares what the simulator does now with testdata/hashes.txt. That file has a
// hash of the history of each scenario in the catalogue, and of 1,000 seeds of each space, 100
// in a line, of which only a thorough run compares more than the first. A change that only moves
// or deletes code must not change it.
func TestHashes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const file = "testdata/hashes.txt"
	whole := testkit.IsThorough() || recorded.Rewriting()
	seeds := uint64(100)
	if whole {
		seeds = 1000
	}
	got := hashes(t, seeds)
	want := strings.SplitAfter(recorded.Text(t, file, strings.Join(got, "")), "\n")
	for _, line := range got {
		if !slices.Contains(want, line) {
			recorded.Differs(t, file, "it lacks %s", line)
		}
	}
	if whole && len(got) != len(want)-1 {
		recorded.Differs(t, file, "it has %d lines, want %d", len(want)-1, len(got))
	}
}

// hashes returns the lines of testdata/hashes.txt, for so many seeds of each space.
func hashes(t *testing.T, seeds uint64) (lines []string) {
	r := sim.NewRunner()
	defer r.Close()
	run := func(sc sim.Scenario) sim.Hash {
		h, err := r.Run(sc)
		if err != nil {
			t.Fatalf("%s: %v", sc.Name, err)
		}
		return h.Hash()
	}
	files, err := filepath.Glob("sim/internal/generate/catalog/*.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		sc, err := sim.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("%s %v\n", strings.TrimSuffix(filepath.Base(file), ".json"), run(sc)))
	}
	for _, space := range sim.Spaces() {
		for first := uint64(1); first <= seeds; first += 100 {
			sum := fnv.New64a()
			for seed := first; seed < first+100; seed++ {
				binary.Write(sum, binary.BigEndian, uint64(run(sim.Generate(space, seed))))
			}
			lines = append(lines, fmt.Sprintf("%s %d-%d %016x\n", space.Name(), first, first+99, sum.Sum64()))
		}
	}
	return lines
}
