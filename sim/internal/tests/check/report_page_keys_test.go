package check_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/report/page"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
)

// A client that releases a named key and sets it again at one instant has one lease, with two owner values.
func TestEachKeyOfALeaseHasItsHolder(t *testing.T) {
	sc := scenario.Plain(1, 1)
	sc.Clients[0].Steps, sc.Network = nil, scenario.Scenario{}.Network
	h, err := runner.Run(sc, simtest.InBubble(t), simtest.LockKeys("lock"), sim.Do(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for _, value := range []string{"first", "second"} {
			rdb.SetNX(p.Context(), "lock", value, 5*time.Second)
			p.Sleep(time.Second)
			rdb.Del(p.Context(), "lock")
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := page.HTML(&text, h, invariants.Check(h), page.Options{}); err != nil {
		t.Fatal(err)
	}
	var chart struct {
		Leases []struct{ Lane int }
		Keys   []struct{ Holder int }
	}
	_, data, _ := strings.Cut(text.String(), `id="data">`)
	if err := json.NewDecoder(strings.NewReader(data)).Decode(&chart); err != nil {
		t.Fatal(err)
	}
	if len(chart.Leases) != 1 || len(chart.Keys) != 2 || chart.Keys[0].Holder != 0 || chart.Keys[1].Holder != 0 {
		t.Errorf("got %+v, want one lease with two keys of lane 0", chart)
	}
}
