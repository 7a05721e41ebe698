package space_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"driftlock/sim/internal/generate/space"
	"driftlock/sim/scenario"
)

// TestDocumentedDefaults compares the values that occur in 500 scenarios with those that the godoc of Space states.
func TestDocumentedDefaults(t *testing.T) {
	service, tame := space.Service(), space.Tame()
	for _, c := range []struct {
		method string
		sp     space.Space
		value  func(scenario.Scenario) any // the values are compared as text
		want   string
	}{
		{"Nodes", service, func(sc scenario.Scenario) any { return len(sc.Nodes) }, "1"},
		{"Nodes", tame, func(sc scenario.Scenario) any { return len(sc.Nodes) }, "3 4 5"},
		{"Clients", service, func(sc scenario.Scenario) any { return len(sc.Clients) }, "2 3"},
		{"Clients", tame, func(sc scenario.Scenario) any { return len(sc.Clients) }, "1 2 3"},
		{"TTL", service, func(sc scenario.Scenario) any { return sc.Lock.TTL }, "10s"},
		{"Factor", service, func(sc scenario.Scenario) any { return sc.Lock.Factor }, "0.01"},
		{"Factor", tame, func(sc scenario.Scenario) any { return sc.Lock.Factor }, "0.01"},
		{"Buffer", service, func(sc scenario.Scenario) any { return sc.Lock.Buffer }, "2ms"},
		{"Timeouts", service, func(sc scenario.Scenario) any { return fmt.Sprint(sc.Lock.NodeTimeoutFor(1e9), sc.Lock.GiveUp) }, "50ms 5s"},
		{"Retry", service, func(sc scenario.Scenario) any { return sc.Lock.Retry.Default }, "true"},
		{"Latency", service, func(sc scenario.Scenario) any { return sc.Network.Request.Delay.Min }, "1ms"},
		{"Latency", service, func(sc scenario.Scenario) any { return sc.Network.Request.Delay.Max <= 2e9 }, "true"},
		{"Length", service.Clients(2, 2), func(sc scenario.Scenario) any { return sc.Until - sc.Service.Recovery }, "2m0s"},
		{"Recovery", service, func(sc scenario.Scenario) any { return sc.Service.Recovery }, "1m0s"},
		{"ShutdownGrace", service, func(sc scenario.Scenario) any { return sc.Service.Shutdown }, "30s"},
		{"SocketBuffers", service, func(sc scenario.Scenario) any { return sc.Service.SocketBuffer >> 20 }, "10"},
	} {
		seen := map[string]bool{}
		for seed := range uint64(500) {
			seen[fmt.Sprint(c.value(space.Generate(c.sp, seed)))] = true
		}
		if got := strings.Join(slices.Sorted(maps.Keys(seen)), " "); got != c.want {
			t.Errorf("without %s, the space %s has %s, want %s", c.method, c.sp.Name(), got, c.want)
		}
	}
}
