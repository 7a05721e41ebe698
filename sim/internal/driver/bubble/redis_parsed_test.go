package bubble_test

import (
	"strconv"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
)

func TestRequestsThatShareASlotKeepTheirKeys(t *testing.T) {
	const first, count = 1000, 2100 // more keys than the cache has slots, all of one length
	sc := scenario.Plain(1, 1)
	sc.Until = clock.Duration(time.Hour)
	h := mustRun(t, sc, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for n := range count {
			rdb.Get(p.Context(), strconv.Itoa(first+n))
		}
	})
	if len(h.Calls) != count {
		t.Fatalf("got %d calls, want %d", len(h.Calls), count)
	}
	for n, call := range h.Calls {
		if want := strconv.Itoa(first + n); call.Key != want {
			t.Fatalf("call %d has the key %q, want %q", n, call.Key, want)
		}
	}
}
