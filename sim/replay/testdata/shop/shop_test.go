// Package shop has the failing tests of a user. Variables of the environment stand for edits of its code.
package shop

import (
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

var space = sim.Service().Calm().Clients(1, 1)

func is(variable string) bool { return os.Getenv(variable) != "" }

func sells(p *sim.Process) {
	if is("EXITS") {
		os.Exit(3)
	}
	if is("SLOWER") {
		p.Sleep(time.Second)
	}
	p.Logf("the balance is 1%s after %v", os.Getenv("DIGIT"), p.TrueTime())
	p.Sleep(time.Second)
	if !is("FIXED") {
		p.Fatalf("oversold")
	}
}

func TestStock(t *testing.T) {
	if is("SKIPS") {
		t.Skip()
	}
	if !is("MOVED") {
		simtest.Check(t, space, sells)
	}
	for _, row := range strings.Fields(os.Getenv("ROWS")) {
		t.Run(row, func(t *testing.T) {
			switch row {
			case "good":
				simtest.Check(t, space, func(p *sim.Process) { p.Sleep(time.Second) })
			case "other":
				simtest.Check(t, space, func(p *sim.Process) { p.Fatalf("another bug") })
			case "property":
				simtest.Property(t, func(rt *rapid.T) { simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), sells) })
			default:
				simtest.Check(t, space, sells)
			}
		})
	}
}

func TestStockRegression(t *testing.T) { simtest.Replay(t, "testdata/driftlock/TestStock.json", sells) }

func TestOrders(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sc, orders := simtest.Scenarios(space).Draw(rt, "scenario"), rapid.IntRange(1, 20).Draw(rt, "orders")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if orders >= 12 && !is("FIXED") {
				p.Fatalf("no room for %d orders", orders)
			}
		})
	})
}

func TestOwnCheck(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), func(*sim.Process) {})
		if !is("FIXED") {
			rt.Fatal("wrong total")
		}
	})
}

func TestParent(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		simtest.Run(t, rt, simtest.Scenarios(space).Draw(rt, "scenario"), func(p *sim.Process) {
			if p.Scenario().SavedBy > 0 {
				p.Fatalf("the parent runs the file of its subtest")
			}
		})
	})
	t.Run("-exec=x, $(a)+b", func(t *testing.T) { simtest.Check(t, space, sells) })
}

// The go command has a flag of the same name.
var count = flag.String("count", "", "makes TestFlag fail")

func obeysFlag(p *sim.Process) { p.Assert("no flag", *count == "", "the flag is set") }

func TestFlag(t *testing.T) { simtest.Check(t, space, obeysFlag) }

func TestFlagRegression(t *testing.T) {
	simtest.Replay(t, "testdata/driftlock/TestFlag.json", obeysFlag)
}

func TestLoggedProperty(t *testing.T) {
	simtest.Property(t, func(rt *rapid.T) {
		sc, orders := simtest.Scenarios(space).Draw(rt, "scenario"), rapid.IntRange(1, 2000).Draw(rt, "orders")
		simtest.Run(t, rt, sc, func(p *sim.Process) {
			if orders >= 1234 && !is("FIXED") {
				p.Fatalf("no room for %d orders", orders)
			}
		})
	})
}

func TestLoggedInput(t *testing.T) {
	simtest.Check(t, space, func(p *sim.Process) {
		if items := simtest.Input(p, rapid.IntRange(1, 20), "items"); items >= 12 && !is("FIXED") {
			p.Fatalf("no room for %d items", items)
		}
	})
}

func TestLoggedFixedScenario(t *testing.T) { simtest.Run(t, nil, scenario.Plain(1, 3), sells) }
