package tests

import (
	"fmt"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"

	"pgregory.net/rapid"
)

// Tests are those that fail with the files in testdata.
var Tests = []testing.InternalTest{
	{Name: "TestBuggyActions", F: TestBuggyActions},
	{Name: "TestBuggyInput", F: TestBuggyInput},
	{Name: "TestBuggySharedInput", F: TestBuggySharedInput},
}

// credits pays back an order that was paid. Unless that is idempotent, a retry after a lost reply pays twice.
func credits(isIdempotent bool) sim.Workload {
	return func(p *sim.Process) {
		rdb, ctx := simredis.Client(p, "A"), p.Context()
		account, paid, owed := p.Rand("account", 1<<40), map[string]int64{}, map[string]int64{}
		order := func() string {
			return fmt.Sprintf("order:%d:%d", account, simtest.Input(p, rapid.IntRange(1, 2), "order"))
		}
		simtest.Repeat(p, map[string]func(){
			"pay": func() { paid[order()] = 10 },
			"cancel": func() {
				key := order()
				amount := paid[key]
				owed[key], paid[key] = owed[key]+amount, 0
				if isIdempotent {
					rdb.Set(ctx, key, owed[key], 0)
				} else if credit := rdb.IncrBy(ctx, key, amount).Val(); credit > owed[key] {
					p.Fatalf("paid back %d of %d", credit, owed[key])
				}
			},
		})
	}
}

func TestBuggyActions(t *testing.T) { simtest.Check(t, sim.Service().Durable(), credits(false)) }

// One of the allowances is too small for the clocks.
func TestBuggySharedInput(t *testing.T) {
	allowances := rapid.SampledFrom([]time.Duration{time.Second, 500 * time.Millisecond, 20 * time.Millisecond})
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		hold(p, "export", simtest.SharedInput(p, allowances, "allowance"), ttl)
	}, simtest.MinMargin(0))
}

type batch struct {
	Name  string
	Sizes []int
}

func TestBuggyInput(t *testing.T) {
	batches := rapid.Custom(func(rt *rapid.T) batch {
		name := rapid.StringMatching(`[a-z]{1,4}`).Draw(rt, "name")
		return batch{name, rapid.SliceOfN(rapid.IntRange(0, 9), 0, 4).Draw(rt, "sizes")}
	})
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		b := simtest.Input(p, batches, "batch")
		simredis.Client(p, "A").Set(p.Context(), b.Name, len(b.Sizes), 0)
		if len(b.Name) > 1 && len(b.Sizes) > 1 && b.Sizes[0] > b.Sizes[1] {
			p.Fatalf("%v is not sorted", b)
		}
	})
}

const ttl = 10 * time.Second

// hold takes a key, and works for some time or until an allowance before the key expires.
func hold(p *sim.Process, name string, allowance, lasts time.Duration) {
	stop := p.Clock().Now().Add(ttl - allowance)
	if simredis.Client(p, "A").SetNX(p.Context(), name, p.Name(), ttl).Val() && p.Clock().Until(stop) > 0 {
		defer p.Critical(name)()
		p.Sleep(min(lasts, p.Clock().Until(stop)))
	}
}
