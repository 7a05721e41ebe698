package example

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

// MisuseChecks is the flag with which a misuse of a library must be found.
const MisuseChecks = "-rapid.checks=2000"

// LibraryMain runs the tests of a package of examples/libraries with a fixed seed and count, unless flags set others. Under
// "go test" it skips them.
func LibraryMain(m *testing.M) {
	if !simtest.OnMachines() {
		fmt.Println(`skipped: these tests need "go tool replay test"`)
		return
	}
	setFlag("rapid.seed", "1")
	setFlag("rapid.checks", "200")
	m.Run()
}

func scenarios() int {
	if testkit.IsLong() {
		return 1000
	}
	return 50
}

// printHashes can run the scenarios backward, to show that none depends on those before it.
func printHashes(t *testing.T, backward bool, space sim.Space, options []sim.Option) {
	runner := sim.NewRunner(options...)
	defer runner.Close()
	space, lines := space.Withstood().ForWorkload(), make([]string, scenarios())
	seeds := slices.All(lines)
	if backward {
		seeds = slices.Backward(lines)
	}
	for seed := range seeds {
		h, err := runner.Run(sim.Generate(space, uint64(seed)))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		v := runner.Check()
		for _, x := range v.Violations {
			late := x.Invariant == scenario.StaleWrite || x.Invariant == scenario.LostUpdate
			if !late || !v.IsExcused(sim.Violation{Invariant: scenario.StaleWrite}) { // Check too excuses lost fencing tokens
				t.Fatalf("seed %d: %v", seed, x)
			}
		}
		lines[seed] = fmt.Sprintf("seed %d: %v", seed, h.Hash())
	}
	fmt.Println(strings.Join(lines, "\n"))
}

// Repeats checks that scenarios of a correct workload have the same hashes in two processes, with 1 and 8 threads. It runs
// the calling test again in those.
func Repeats(t *testing.T, space sim.Space, work sim.Workload, options ...sim.Option) {
	simtest.RequireMachines(t)
	if order := os.Getenv("HASHES"); order != "" {
		printHashes(t, order == "backward", space, append(options, simtest.InBubble(t), sim.Do(work)))
		return
	}
	hashes := func(env ...string) []string {
		cmd := child.Command(t)
		cmd.Env = append(cmd.Env, env...)
		out, err := cmd.CombinedOutput()
		lines := regexp.MustCompile(`(?m)^seed .*`).FindAllString(string(out), -1)
		if err != nil || len(lines) != scenarios() {
			t.Fatalf("%v\n%s", err, out)
		}
		return lines
	}
	one, eight := hashes("GOMAXPROCS=1", "HASHES=forward"), hashes("GOMAXPROCS=8", "HASHES=backward")
	for i := range one {
		if one[i] != eight[i] {
			t.Fatalf("with 1 thread, %s; with 8, %s", one[i], eight[i])
		}
	}
	t.Logf("%d scenarios have the same hashes with 1 and 8 threads", len(one))
}
