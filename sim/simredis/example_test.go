package simredis_test

import (
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// inTest gives an example the *testing.T that it needs.
var inTest func(test func(t *testing.T))

// TestExample runs the example, which go test would only compile.
func TestExample(t *testing.T) {
	inTest = func(test func(*testing.T)) { test(t) }
	ExampleClient()
}

// A key expires by its server's clock. Here that runs 25 % fast, so a TTL of 10 s is over after 8 s.
func ExampleClient() {
	inTest(func(t *testing.T) {
		sc := scenario.Plain(1, 1) // one client, and the server A
		sc.Nodes[0].Clock.Rate = clock.Ratio(5, 4)
		_, err := sim.Run(sc, simtest.InBubble(t), sim.Do(func(p *sim.Process) {
			rdb := simredis.Client(p, "A")
			for range 2 {
				if !rdb.SetNX(p.Context(), "lock", p.Name(), 10*time.Second).Val() {
					t.Error("the key is still there")
				}
				p.Sleep(9 * time.Second) // no real time passes
			}
		}))
		if err != nil {
			t.Fatal(err)
		}
	})
}
