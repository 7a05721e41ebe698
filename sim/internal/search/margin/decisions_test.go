package margin

import (
	"fmt"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/network"
	"driftlock/sim/scenario"
)

const (
	ms  = clock.Duration(time.Millisecond)
	sec = clock.Duration(time.Second)
)

func TestLeaseScales(t *testing.T) {
	for want, c := range map[string]struct {
		first, last clock.Duration
		known       []clock.Duration
	}{
		"[10s 40s 2m40s]":    {10 * sec, 160 * sec, []clock.Duration{10 * sec}},
		"[250ms 1s 10s 40s]": {250 * ms, 40 * sec, []clock.Duration{10 * sec, 250 * ms}},
		"[10s 30s 1m0s]":     {10 * sec, 60 * sec, []clock.Duration{10 * sec, 11 * sec, 30 * sec}},
	} {
		if got := fmt.Sprint(leaseScales(c.first, c.last, c.known)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWhichPanicOfAMeasurementCounts(t *testing.T) {
	for _, c := range []struct {
		name           string
		precedesCheck  bool
		panicAt, rival clock.Duration
		want           bool
	}{
		{"after a pause before a check", true, 9 * sec, 10 * sec, true},
		{"after the last check", false, 9 * sec, 10 * sec, false},
		{"during the pause", true, 8 * sec, never, false},
		{"after a rival has begun", true, 9 * sec, 8 * sec, false},
		{"none", true, 0, never, false},
	} {
		s := trialResult{trial: trial{}.with(holderDelay{kind: pauseAtCut, precedesCheck: c.precedesCheck}, 9*sec), resumed: 9 * sec}
		s.rivalEnters = c.rival
		if got := s.blamesCodeFor(c.panicAt); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

func TestWhatEstimatesShow(t *testing.T) {
	found := func(seed uint64, is clock.Duration, why searchplan.Reason) estimate {
		return estimate{seed: seed, margin: &searchplan.Margin{Is: is, Lease: 10 * sec}, skipReason: why, alone: true}
	}
	ofPeer := func(f estimate, bare bool) estimate {
		f.alone, f.bareMajority, f.hasStandIn = false, bare, !bare
		return f
	}
	first, second := found(1, 90*ms, searchplan.OK), found(2, 91*ms, searchplan.OK)
	for _, c := range []struct {
		name      string
		estimates []estimate
		want      searchplan.Reason
	}{
		{"none", nil, searchplan.NoFaultFreeWork},
		{"two seeds agree", []estimate{second, first}, searchplan.OK},
		{"one seed twice", []estimate{first, first}, searchplan.Varies},
		{"the least is seen once", []estimate{first, second, found(3, 50*ms, searchplan.OK)}, searchplan.Varies},
		{"a larger one is seen once", []estimate{first, second, found(3, sec, searchplan.OK)}, searchplan.OK},
		{"one seed has no deadline", []estimate{first, second, found(3, sec, searchplan.NoDeadline)}, searchplan.NoDeadline},
		{"the work ends early in the same lease", []estimate{first, second, found(3, sec, searchplan.EndsEarly)}, searchplan.OK},
		{"a peer could stand in", []estimate{ofPeer(first, false), ofPeer(second, false)}, searchplan.Missed},
		{"a bare majority settles that", []estimate{ofPeer(first, true), ofPeer(second, false)}, searchplan.OK},
	} {
		one := &requestEstimates{Entry: new(searchplan.Entry), estimates: c.estimates}
		conclude([]*requestEstimates{one}, false, false)
		if one.Reason != c.want || c.want == searchplan.OK && one.Margin.Is != 90*ms {
			t.Errorf("%s: got %+v", c.name, one.Entry)
		}
	}
}

func TestSeedsMayDifferByTheJitterOfTheLatency(t *testing.T) {
	constant, varying := network.Delay{Min: 10 * ms}, network.Delay{Law: network.Uniform, Min: ms, Max: 10 * ms}
	for _, c := range []struct {
		name          string
		latency       network.Delay
		first, second clock.Duration
		want          bool
	}{
		{"within the jitter", varying, 2 * sec, 2*sec + 18*ms, true},
		{"beyond the jitter", varying, 2 * sec, 2*sec + 19*ms, false},
		{"no jitter", constant, 2 * sec, 2*sec + 5*ms, false},
		{"a small margin", varying, 100 * ms, 105 * ms, false},
		{"a small margin within the precision", varying, 10 * ms, 11 * ms, true},
		{"a negative margin", varying, -2 * sec, -2*sec + 5*ms, false},
	} {
		found := func(seed uint64, is clock.Duration) estimate {
			margin := &searchplan.Margin{Is: is}
			margin.In.Network.Request.Delay, margin.In.Network.Reply.Delay = c.latency, c.latency
			return estimate{seed: seed, margin: margin}
		}
		both := requestEstimates{estimates: []estimate{found(1, c.first), found(2, c.second)}}
		if got := both.isConfirmed(); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

// A rival with a random backoff may be late in one seed, and the margin with a bare majority then looks too large.
func TestBareMajorityIsTriedUntilTwoSeedsAgree(t *testing.T) {
	found := func(seed uint64, is clock.Duration, bare bool) estimate {
		return estimate{seed: seed, margin: &searchplan.Margin{Is: is}, bareMajority: bare, hasSpareVoters: !bare}
	}
	one := &requestEstimates{estimates: []estimate{found(1, 90*ms, false), found(1, 500*ms, true)}}
	if !one.wants(true) {
		t.Error("after one seed, no further bare majority is wanted")
	}
	one.estimates = append(one.estimates, found(2, 90*ms, false), found(2, 400*ms, true))
	if one.wants(true) {
		t.Error("two seeds agree, but a further bare majority is wanted")
	}
}

func TestRefuterMovesFaultsWithAStart(t *testing.T) {
	p := candidateRun{baseline: &baseline{sc: scenario.Plain(2, 1)}, lease: 10 * sec, cut: 3 * sec}
	p.starts = []clock.Duration{sec, 5 * sec}
	p.delays = []scenario.Aimed{{On: "c1", From: 2 * sec}, {On: "c2", From: 6 * sec}}
	p.moveStart(0, -5*sec)
	if got := fmt.Sprint(p.starts, p.cut, p.delays[0].From, p.delays[1].From); got != "[0s 5s] 2s 1s 6s" {
		t.Error(got)
	}
}
