package redlock_test

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"driftlock/internal/testkit"
	"driftlock/redlock"
)

// TestOverloadProperty runs workloads over servers that change, and checks what docs/reference/operations.md says about load:
// see workload.run. Workloads are drawn in shares of the capacity, so they follow the limits of the lock.
// With DRIFTLOCK_LONG=1 rapid searches for -rapid.checks of them, and shrinks a failure.
func TestOverloadProperty(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	if os.Getenv("DRIFTLOCK_LONG") != "" {
		rapid.Check(t, func(r *rapid.T) {
			if err := workloads(16, 12).Draw(r, "workload").runWithinLimits(t); err != nil {
				r.Fatal(err)
			}
		})
		return
	}
	// They find the bugs of testdata/bugs.txt, though not each time: the order of goroutines is the runtime's.
	for _, seed := range []int{0, 1, 2, 4, 5, 7, 9, 10, 11, 13, 18, 19, 32, 43, 64, 79} {
		w := workloads(4, 3).Example(seed)
		if err := w.runWithinLimits(t); err != nil {
			t.Errorf("%+v: %v", w, err)
		}
	}
}

// workloads draws batches up to that size, and TTLs up to that multiple of the shortest. Redis and databases get
// larger batches, so that one can outlast the node timeout.
func workloads(batch, ttl int) *rapid.Generator[workload] {
	groups := rapid.Custom(func(t *rapid.T) group {
		return group{
			Percent:     rapid.SampledFrom([]int{60, 1, 20, 95, 150}).Draw(t, "percent"),
			TTLs:        rapid.SliceOfN(rapid.IntRange(1, ttl), 1, 3).Draw(t, "TTLs"),
			Style:       rapid.SampledFrom([]style{holds, works, extends, hammers}).Draw(t, "style"),
			Start:       rapid.IntRange(0, 40*ttl).Draw(t, "start"),
			Refused:     rapid.Bool().Draw(t, "refused first"),
			UnderLeader: rapid.Bool().Draw(t, "under a leader"),
		}
	})
	return rapid.Custom(func(t *rapid.T) workload {
		w := workload{
			RenewPercent: rapid.SampledFrom([]int{0, 3, 25, 50}).Draw(t, "renew interval"),
			Retry:        rapid.SampledFrom([]policy{byDefault, once, standby}).Draw(t, "retry"),
			Groups:       rapid.SliceOfN(groups, 1, 4).Draw(t, "groups"),
		}
		if rapid.Bool().Draw(t, "one burst") { // its batches are full while the servers change
			w.Groups = []group{{Percent: 75, TTLs: []int{rapid.IntRange(2, 3).Draw(t, "TTL")}, Refused: w.Groups[0].Refused}}
		}
		var shares []int // of a round trip, in percent, that each request takes
		switch rapid.SampledFrom([]string{"narrow Redis", "databases", "distant Redis", "any nodes"}).Draw(t, "kind") {
		case "narrow Redis":
			w.RedisBatch, w.Batch, shares = 8, 64, []int{90, 50}
		case "databases":
			w.Batch, shares = 32, []int{100}
		case "distant Redis":
			w.RedisBatch, w.Batch, shares = 2, max(8, batch), []int{0, 2}
		default:
			w.Batch, shares = rapid.IntRange(4, batch).Draw(t, "batch"), []int{0, 10, 100}
		}
		n := rapid.SampledFrom([]int{1, 1, 3}).Draw(t, "n")
		w.Servers = rapid.SliceOfN(servers(shares, w.RedisBatch == 0), n, n).Draw(t, "servers")
		w.SideLanes = w.RedisBatch > 0 && rapid.Bool().Draw(t, "side lanes")
		return w
	})
}

// servers draws servers whose latency and bandwidth rise and fall, and that fail now and then.
func servers(shares []int, cheapRefusals bool) *rapid.Generator[server] {
	phases := rapid.Custom(func(t *rapid.T) phase {
		if rapid.IntRange(0, 2).Draw(t, "fails") == 1 {
			return phase{Batches: rapid.IntRange(1, 3).Draw(t, "batches"), Fails: true}
		}
		percents := rapid.SampledFrom([]int{2, 100, 30})
		return phase{
			Batches:        rapid.SampledFrom([]int{4, 6, 1, 10, 30, 200}).Draw(t, "batches"),
			LatencyPercent: percents.Draw(t, "latency"), EachPercent: percents.Draw(t, "each"),
		}
	})
	return rapid.Custom(func(t *rapid.T) server {
		took := time.Duration(rapid.SampledFrom([]int{50, 20, 5, 2}).Draw(t, "ms")) * ms
		each := took * time.Duration(rapid.SampledFrom(shares).Draw(t, "percent for each request")) / 100
		s := server{
			Latency: took - each, Each: each, CheapRefusals: cheapRefusals,
			JitterPercent: rapid.SampledFrom([]int{0, 50, 99}).Draw(t, "jitter"),
			Phases:        rapid.SliceOfN(phases, 0, 4).Draw(t, "phases"),
		}
		if fast := rapid.SampledFrom([]int{0, 4, 0, 5}).Draw(t, "fast batches"); fast > 0 { // it slows down when they are largest
			s.Phases = slices.Insert(s.Phases, 0, phase{Batches: fast, LatencyPercent: 100, EachPercent: 2})
		}
		return s
	})
}

// runWithinLimits is run, but it excuses a lost lock or a slow release where the manual does.
func (w workload) runWithinLimits(t *testing.T) error {
	err := w.run(t)
	if (errors.Is(err, redlock.ErrLockLost) || errors.Is(err, errSlowRelease)) && w.mayExceedCapacity() {
		return nil
	}
	return err
}

// mayExceedCapacity reports whether w may run into a limit that docs/reference/operations.md states: more locks are granted than can
// be renewed, because the servers were faster then, or because locks that are extended by hand were not due yet.
func (w workload) mayExceedCapacity() bool {
	percent, byHand, ttls := 0, 0, map[int]bool{}
	for _, g := range w.Groups {
		if percent += g.Percent; g.Style == extends || g.Style == hammers {
			byHand += g.Percent
		}
		for _, ttl := range g.TTLs {
			ttls[ttl] = true
		}
	}
	if percent > 150 && byHand > 20 && len(ttls) > 1 {
		return true
	}
	unit, needed := w.unitAndSpeed()
	changes, overtaxed := false, false
	for _, s := range w.Servers { // after an error of another server, a lock may need even the slowest
		changes = changes || slices.ContainsFunc(s.Phases, func(p phase) bool { return !p.Fails || len(w.Servers) > 1 })
		batch := w.Batch
		if w.RedisBatch > 0 && 200*s.roundTrip() > unit { // it is too far away for that TTL
			batch = w.RedisBatch
		}
		overtaxed = overtaxed || time.Duration(percent)*s.perRequest(batch, unit) > 150*needed
	}
	return changes && overtaxed
}

// TestOverloadCases are workloads that each need one rule of the gate or the backlog.
func TestOverloadCases(t *testing.T) {
	testkit.Thorough(t)
	t.Parallel()
	for name, w := range map[string]workload{
		"a long TTL among short ones": {Groups: []group{
			{Percent: 1, TTLs: []int{3}}, {Percent: 150, TTLs: []int{1}},
		}},
		"a short TTL among long ones": {Groups: []group{
			{Percent: 1, TTLs: []int{1}}, {Percent: 60, TTLs: []int{6}, Style: hammers},
		}},
		"a short TTL that is extended early": {Groups: []group{
			{Percent: 1, TTLs: []int{1}, Style: hammers}, {Percent: 75, TTLs: []int{9}, Style: hammers},
		}},
		"jobs that end together among short TTLs": {Groups: []group{
			{Percent: 95, TTLs: []int{5}, Style: works, Start: 2, UnderLeader: true},
			{Percent: 60, TTLs: []int{3, 12, 1}, Style: extends, Start: 2, UnderLeader: true},
		}, Servers: []server{{Each: 2 * ms}}, Batch: 12, Retry: once},
		"nested jobs":                {Groups: []group{{Percent: 400, TTLs: []int{1, 1}, Style: works}}},
		"nested jobs under a leader": {Groups: []group{{Percent: 400, TTLs: []int{1, 1}, Style: works, UnderLeader: true}}},
		"too many under a leader": {Groups: []group{
			{Percent: 1, TTLs: []int{3}}, {Percent: 400, TTLs: []int{1}, UnderLeader: true},
		}},
		"too many that extend": {Groups: []group{
			{Percent: 1, TTLs: []int{4}}, {Percent: 400, TTLs: []int{1}, Style: extends},
		}},
		"a short renew interval": {RenewPercent: 3, Groups: []group{{Percent: 60, TTLs: []int{2}}}},
		"extends after each item": {Groups: []group{
			{Percent: 60, TTLs: []int{2}, Style: hammers}, {Percent: 5, TTLs: []int{1}, Start: 200},
		}},
		"ever shorter TTLs": {Servers: []server{{Each: 5 * ms}}, Groups: []group{
			{Percent: 65, TTLs: []int{81}}, {Percent: 65, TTLs: []int{27}, Start: 1800},
			{Percent: 65, TTLs: []int{9}, Start: 2400}, {Percent: 65, TTLs: []int{3}, Start: 2600},
			{Percent: 95, TTLs: []int{1}, Start: 2666},
		}},
		"ever shorter TTLs with jitter": {Servers: []server{{Latency: 50 * ms, JitterPercent: 99}}, Groups: []group{
			{Percent: 130, TTLs: []int{9}}, {Percent: 130, TTLs: []int{3}, Start: 200},
			{Percent: 190, TTLs: []int{1}, Start: 266},
		}},
		"many long TTLs behind short ones": {Servers: []server{{Each: 5 * ms}}, Groups: []group{
			{Percent: 50, TTLs: []int{9}}, {Percent: 50, TTLs: []int{3}, Start: 160}, {Percent: 150, TTLs: []int{1}, Start: 220},
		}},
		"a database": {Servers: []server{{Each: 5 * ms}}, Batch: 1024, Groups: []group{
			{Percent: 1, TTLs: []int{3}}, {Percent: 400, TTLs: []int{1}, Style: works},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if w.Servers == nil {
				w.Servers = []server{{Latency: 50 * ms}}
			}
			w.Batch = max(w.Batch, 4)
			if err := w.run(t); err != nil {
				t.Error(err)
			}
		})
	}
}
