package sim

import (
	"driftlock/clock"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
	"fmt"
	"strings"
	"testing"
)

// TestAssumptions takes each budget in docs/reference/drift-math.md exactly to its limit, and one step
// beyond.
func TestAssumptions(t *testing.T) {
	t.Parallel()
	rates := func(client, nodes string) func(*Scenario) {
		return func(sc *Scenario) {
			sc.Lock.Buffer = 0
			c, err1 := clock.ParseRate(client)
			n, err2 := clock.ParseRate(nodes)
			if err1 != nil || err2 != nil {
				t.Fatal(err1, err2)
			}
			sc.Clients[0].Clock.Rate = c
			for i := range sc.Nodes {
				sc.Nodes[i].Clock.Rate = n
			}
		}
	}
	fault := func(f scenario.Fault) func(*Scenario) { return func(sc *Scenario) { sc.Faults = append(sc.Faults, f) } }
	both := func(fs ...func(*Scenario)) func(*Scenario) {
		return func(sc *Scenario) {
			for _, f := range fs {
				f(sc)
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*Scenario)
		unmet  string // such as "too-much-drift clock-jump"
	}{
		"defaults":                                 {func(*Scenario) {}, ""},
		"break-even on both sides":                 {rates("198/199", "200/199"), ""},
		"break-even plus 1 ppb":                    {rates("198/199", "1.005025126"), "too-much-drift"},
		"nodes only, at the edge":                  {rates("1", "100/99"), ""},
		"nodes only, beyond":                       {rates("1", "1.010101011"), "too-much-drift"},
		"client only, at the edge":                 {rates("0.99", "1"), ""},
		"client only, beyond":                      {rates("0.989999999", "1"), "too-much-drift"},
		"a step of 102 ms":                         {fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: 102 * ms}), ""},
		"a step of 102 ms and 1 ns":                {fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: 102*ms + 1}), "clock-jump"},
		"two steps share the budget":               {both(fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: 60 * ms}), fault(scenario.Fault{Kind: "step", On: "C", At: 2 * sec, By: 60 * ms})), "clock-jump"},
		"non-strict expiry leaves 1 ms less":       {both(func(sc *Scenario) { sc.Nodes[2].Expiry = node.NonStrict }, fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: 102 * ms})), "clock-jump"},
		"a step back is safe":                      {fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: -sec}), ""},
		"drift and a step are too much together":   {both(rates("0.995", "1.005"), fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: 100 * ms})), "clock-jump"},
		"a slew for a while":                       {fault(scenario.Fault{Kind: "rate", On: "B", At: sec, For: sec, Rate: clock.Ratio(13, 12)}), "too-much-drift"},
		"a crash that forgets":                     {fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: 5 * sec}), "lost-keys"},
		"away for longer than the TTL":             {fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: 10*sec + 2*ms}), ""},
		"in quarantine for longer than the TTL":    {both(func(sc *Scenario) { sc.Nodes[0].Quarantine = 10*sec + 2*ms }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: sec})), ""},
		"a crash for good":                         {fault(scenario.Fault{Kind: "crash", On: "A", At: sec}), ""},
		"a crash with AOF always":                  {both(func(sc *Scenario) { sc.Nodes[0].Persistence = node.Always }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: sec})), ""},
		"eviction":                                 {fault(scenario.Fault{Kind: "evict", On: "A", At: sec, Key: "k"}), "lost-keys"},
		"an eviction keeps fence numbers":          {both(func(sc *Scenario) { sc.Lock.Fencing = true }, fault(scenario.Fault{Kind: "evict", On: "A", At: sec, Key: "k"})), "lost-keys"},
		"away for as long as the TTL":              {fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: 10 * sec}), ""},
		"away for 1 ns less than the TTL":          {fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: 10*sec - 1}), "lost-keys"},
		"fence numbers have no TTL":                {both(func(sc *Scenario) { sc.Lock.Fencing = true }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: 20 * sec})), "lost-fence"},
		"a crash for good, with fencing":           {both(func(sc *Scenario) { sc.Lock.Fencing = true }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec})), ""},
		"a stale snapshot":                         {both(func(sc *Scenario) { sc.Nodes[0].Persistence = node.Snapshot }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: sec, By: ms})), "lost-keys"},
		"quarantine ended by a step":               {both(func(sc *Scenario) { sc.Nodes[0].Quarantine, sc.Nodes[0].QuarantineOn = 10*sec, "wall" }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: sec}), fault(scenario.Fault{Kind: "step", On: "A", At: 2 * sec, By: 100 * ms})), "lost-keys"},
		"quarantine on the boot clock, and a step": {both(func(sc *Scenario) { sc.Nodes[0].Quarantine = 10 * sec }, fault(scenario.Fault{Kind: "crash", On: "A", At: sec, For: sec}), fault(scenario.Fault{Kind: "step", On: "A", At: 2 * sec, By: 100 * ms})), ""},
		"a resource without fences":                {func(sc *Scenario) { sc.Resources = []scenario.ResourceConfig{{Name: "S"}} }, "lost-fence"},
		"a change of rate may lose a nanosecond":   {both(fault(scenario.Fault{Kind: "step", On: "C", At: sec, By: 102 * ms}), fault(scenario.Fault{Kind: "rate", On: "c1", At: sec, For: sec, Rate: clock.Ratio(2, 1)})), "clock-jump"},
		"a flush with fencing":                     {both(func(sc *Scenario) { sc.Lock.Fencing = true }, fault(scenario.Fault{Kind: "flush", On: "A", At: sec})), "lost-keys lost-fence"},
		"suspend on a boot clock":                  {fault(scenario.Fault{Kind: "suspend", On: "c1", At: sec, For: sec}), ""},
		"suspend on a monotonic clock":             {both(func(sc *Scenario) { sc.Clients[0].ProgramClock = scenario.Monotonic }, fault(scenario.Fault{Kind: "suspend", On: "c1", At: sec, For: sec})), "stopped-clock"},
		"a wall clock set back":                    {both(func(sc *Scenario) { sc.Clients[0].ProgramClock = scenario.Wall }, fault(scenario.Fault{Kind: "step", On: "c1", At: sec, By: -sec})), "stopped-clock"},
	} {
		sc := scenario.Plain(1, 3)
		c.change(&sc)
		if got := strings.Trim(fmt.Sprint(invariants.Assumptions(&sc)), "[]"); got != c.unmet {
			t.Errorf("%s: the scenario breaks %q, want %q", name, got, c.unmet)
		}
	}
}
