package simtest_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"driftlock/internal/testkit"
	"driftlock/sim"
	"driftlock/sim/scenario"
)

var (
	replayLine    = regexp.MustCompile(`Replay: +go tool replay run (\S+)`)
	advisedFactor = regexp.MustCompile(`Prevent: a drift factor of ([\d.]+)`)
)

// counterexamples: the report of a property has the default TTL, only what its failure needs, a factor that fits its clocks, and
// one way back.
func (m *module) counterexamples() {
	seeds := []int{1, 5, 30, 5000} // rapid ends at a TTL of 3 ms with the first, and passes through one with the last
	for seed := 100; testkit.IsLong() && seed <= 5000; seed += 100 {
		seeds = append(seeds, seed+1)
	}
	for _, seed := range seeds {
		out, sc := m.counterexample("TestWide", "", seed)
		m.wants(out, `TTL 10s; drift factor 0.01\n`, `found a failure\. It is saved in testdata`)
		if factor := m.factorIn(out); factor > 0.05 || (scenario.ClockBound{}).Including(&sc).DriftPPM > 30_000 {
			m.Errorf("seed %d: the clocks or the factor are absurd:\n%s", seed, out)
		}
		if strings.Contains(out, "crashes") || len(sc.Clients) > 2 {
			m.Errorf("seed %d: a client is idle:\n%s", seed, out)
		}
		if strings.Contains(out, "µs too long") {
			m.Errorf("seed %d: the violation is at a knife's edge:\n%s", seed, out)
		}
		m.needsEachClock(sc)
	}

	out, _ := m.counterexample("TestOwnTTL", "", 1)
	m.wants(out, `TTL 7s; drift factor 0.01; drift\s+buffer\s+0s`)
	out, _ = m.counterexample("TestSteps", "", 1) // shrinking would round this TTL to 10 s, which needs another factor
	m.wants(out, `TTL 15s`, `ahead by 200ms`, `Prevent: a drift factor of 0.014 `)
	if out, sc := m.counterexample("TestExactClient", "", 1); sc.Clients[0].Clock != (scenario.Clock{}) {
		m.Errorf("the clock that the test sets is wrong:\n%s", out)
	}
	out = m.test("TestTTLInClosure", false)
	m.wants(out, `the code keeps the TTL that rapid has generated`)
	m.wants(m.rerun("TestTTLInClosure", out), `Moment: +go tool replay run \S+ --at \d`)
	m.wants(m.rerun("TestTTLInClosure", out, "-driftlock.at=500ms"), `At true time 500ms`, `c\d +trusts "k"`)
	out, _ = m.counterexample("TestGenerated", "", 1)
	m.wants(out, `in drift-wide:\d+\n`)

	for _, ppm := range []int{6000, 30_000} {
		bound := fmt.Sprint("BOUND=", ppm)
		out, _ = m.counterexample("TestFixedBound", bound, 1)
		m.test("TestFixedBound", true, bound, fmt.Sprint("FACTOR=", m.factorIn(out)))
	}
}

// counterexample searches with a seed, and returns the output and the scenario that its line Replay names.
func (m *module) counterexample(test, env string, seed int) (string, sim.Scenario) {
	m.Helper()
	out := m.again(fmt.Sprintf("rm -rf testdata/rapid/%s; %s go test -run '^%[1]s$' -rapid.seed=%[3]d", test, env, seed))
	line := replayLine.FindStringSubmatch(out)
	if line == nil {
		m.Fatalf("no line Replay in\n%s", out)
	}
	sc, err := scenario.Parse(line[1], []byte(m.read(line[1])))
	if err != nil {
		m.Fatal(err)
	}
	return out, sc
}

func (m *module) factorIn(report string) float64 {
	m.Helper()
	match := advisedFactor.FindStringSubmatch(report)
	if match == nil {
		m.Fatalf("no drift factor is advised in\n%s", report)
	}
	factor, _ := strconv.ParseFloat(match[1], 64) // the pattern has only digits
	return factor
}

// needsEachClock checks that a scenario fails, and fails in that way no more if any one clock is set right.
func (m *module) needsEachClock(sc sim.Scenario) {
	m.Helper()
	failsAsSaved := func() bool {
		v, err := sim.Test(sc)
		return err == nil && fmt.Sprint(v.Broken()) == fmt.Sprint(sc.Expect.Breaks)
	}
	if !failsAsSaved() {
		m.Fatalf("the saved scenario does not fail as it says:\n%s", sc.AppendJSON(nil))
	}
	var clocks []*scenario.Clock
	for i := range sc.Clients {
		clocks = append(clocks, &sc.Clients[i].Clock)
	}
	for i := range sc.Nodes {
		clocks = append(clocks, &sc.Nodes[i].Clock)
	}
	for _, c := range clocks {
		wrong := *c
		*c = scenario.Clock{}
		isNeeded := wrong == *c || !failsAsSaved()
		*c = wrong
		if !isNeeded {
			m.Errorf("the failure does not need the clock %v:\n%s", wrong, sc.AppendJSON(nil))
		}
	}
}
