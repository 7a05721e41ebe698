package driftfactor_test

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", testkit.Seed()) // the command line overrides both
	flag.Set("rapid.checks", "1000")
	m.Run()
}

// No clocks within the printed bounds break the advised factor, or the least one that a sweep accepts. That holds for a
// lease that is extended by a longer TTL too.
func TestFactorIsEnoughWithinThePrintedBounds(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawAnswer(rt)
		longest := oneOf(rt, "longest TTL", a.TTL, a.TTL*3/2)
		factor := oneOf(rt, "factor", a.Factor, a.Least(longest))
		var between []scenario.Step
		if rapid.Bool().Draw(rt, "extend") {
			between = []scenario.Step{{Do: "hold", Key: "k", Percent: 30}, {Do: "extend", Key: "k", TTL: clock.Duration(longest)}}
		}
		sc, within := oneHolder(a.Question, factor, between...), readPremise(a)
		var server, holder []scenario.Fault
		sc.Nodes[0].Clock, server = within.drawClock(rt, "A", 1, within.stepsServer)
		sc.Clients[0].Clock, holder = within.drawClock(rt, "c1", -1, within.stepsClient)
		sc.Faults = append(server, holder...)
		if err := violation(rt, sc); err != nil {
			rt.Fatalf("with a factor of %v: %v\n%v", factor, err, a)
		}
	})
}

// Steps add to any other error: a server may step ahead on top of its corrections, and a holder's steps may hide that its
// monotonic clock has lost more than the clock error.
func TestFactorCoversStepsOnTopOfCorrections(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		q := drawAnswer(rt).Question
		q.Step = q.TTL / 1000 * oneOf[time.Duration](rt, "step in thousandths of the TTL", 13, 1, 200)
		a, err := q.Answer()
		if err != nil {
			rt.Skip(err)
		}
		gain, loss := a.Shift+q.Step, a.Shift
		if q.Error > 0 && rapid.Bool().Draw(rt, "the holder steps") {
			gain, loss = loss, gain
		}
		server, holder := path{on: "A", now: 1, drift: q.Drift}, path{on: "c1", drift: -q.Drift}
		if q.Error == 0 { // drift is gradual
			server.step(q.Step)
			server.slew(0, q.Step, q.TTL)
			holder.slew(0, 0, 2*q.TTL)
		} else {
			server.step(gain)
			holder.drift = 0
			holder.slew(990_000*clock.PPM, -loss, loss+loss/90+1)
		}
		sc := oneHolder(q, a.Factor)
		sc.Faults = append(server.faults, holder.faults...)
		if err := violation(rt, sc); err != nil {
			rt.Fatalf("%v\n%v", err, a)
		}
	})
}

// The first sentence of a premise is enough by itself: the server's clock is stepped by all that it may gain, and the
// holder's loses as much almost at once.
func TestFactorIsEnoughForThePrintedGainOrLoss(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawAnswer(rt)
		shift := readPremise(a).shift
		if shift == 0 {
			if a.Error > 0 {
				rt.Fatalf("the premise does not begin with the gain or loss: %s", a.Premise())
			}
			return // clocks that only drift have a premise about rates
		}
		server, holder := path{on: "A", now: 1}, path{on: "c1"}
		server.step(shift)
		holder.slew(990_000*clock.PPM, -shift, shift+shift/90+1) // the simulator has no slower clock
		sc := oneHolder(a.Question, a.Factor)
		sc.Nodes[0].Clock.Offset = clock.Duration(ms - 1)
		sc.Faults = append(server.faults, holder.faults...)
		if err := violation(rt, sc); err != nil {
			rt.Fatalf("%v\n%v", err, a)
		}
	})
}

// Clocks may gain or lose the printed amount twice in a TTL that is a little longer, so it must not be offered for one.
func TestGainOrLossIsOfferedOnlyForItsTTL(t *testing.T) {
	a, err := driftfactor.Question{Error: 25 * ms, TTL: 10 * time.Second, Buffer: 2 * ms}.Answer()
	if err != nil {
		t.Fatal(err)
	}
	longer := a.Question
	longer.TTL += time.Second
	sc := oneHolder(longer, a.Factor)
	for _, at := range []time.Duration{100 * ms, a.TTL + 300*ms} {
		server, holder := path{on: "A", now: at}, path{on: "c1", now: at}
		server.step(a.Shift)
		holder.slew(0, -a.Shift, 2*a.Shift)
		sc.Faults = slices.Concat(sc.Faults, server.faults, holder.faults)
	}
	if violation(t, sc) == nil {
		t.Errorf("a factor of %v holds for a TTL of %v", a.Factor, longer.TTL)
	}
	const want = "10s or more if, on every server and client:\n  - no clock is ever more than 25ms off"
	if !strings.Contains(a.Premise(), want) {
		t.Errorf("want %q in: %s", want, a.Premise())
	}
}

// The advice wastes little: some clocks within its premise break seven tenths of the needed factor.
func TestClearlySmallerFactorIsViolated(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawAnswer(rt)
		smaller := a.Needed*7/10 - driftfactor.Factor(arith.ShareOf(a.TTL, a.Buffer+arith.ExpiryRounding))
		if smaller <= 0 {
			return // the buffer covers these clocks
		}
		sc := oneHolder(a.Question, smaller)
		for _, p := range []path{{on: "A", drift: a.Drift, offset: -a.Error}, {on: "c1", drift: -a.Drift, offset: a.Error}} {
			for to := -p.offset; p.now < 2*a.TTL; {
				p.slew(a.Slew(), to, a.TTL/2)
			}
			sc.Faults = append(sc.Faults, p.faults...)
		}
		if violation(rt, sc) == nil {
			rt.Fatalf("a factor of %v holds too\n%v", smaller, a)
		}
	})
}

// There is an answer whenever a factor is both safe and leaves the holder some time.
func TestQuestionIsRefusedOnlyIfNoFactorIsEnough(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		const ttl = 10 * time.Second
		spare := time.Duration(rapid.Int64Range(-10, 1000).Draw(rt, "spare milliseconds")) * ms
		q := driftfactor.Question{TTL: ttl, Error: (ttl - ms - spare) / 4, Buffer: oneOf(rt, "buffer", 2*ms, 0, ttl/2)}
		a, err := q.Answer()
		if (err == nil) != (spare > 0) || a.Usable > max(spare, 0) {
			rt.Fatalf("the rule leaves %v, and the answer %v; error: %v", spare, a.Usable, err)
		}
	})
}

// A measurement raises the drift or the clock error. That must not lower the factor, however large the buffer is.
func TestWorseClocksNeverGetASmallerFactor(t *testing.T) {
	testkit.Thorough(t)
	for _, ttl := range []time.Duration{10 * ms, 200 * ms, 10 * time.Second} {
		for _, buffer := range []time.Duration{0, 2 * ms, ttl / 2, ttl * 89 / 100} {
			for _, worsen := range []func(*driftfactor.Question){
				func(q *driftfactor.Question) { q.Error += ttl / 4001 },
				func(q *driftfactor.Question) { q.Drift += 333 * clock.PPM },
			} {
				var before driftfactor.Factor
				for q := (driftfactor.Question{TTL: ttl, Buffer: buffer}); q.Factor() != 0; worsen(&q) {
					if q.Factor() < before {
						t.Fatalf("%+v gets %v, and better clocks get %v", q, q.Factor(), before)
					}
					before = q.Factor()
				}
				if before == 0 {
					t.Errorf("a TTL of %v with a buffer of %v gets no factor", ttl, buffer)
				}
			}
		}
	}
}

// With a short TTL the buffer covers the slew, and with a long one the error is a small share. In between, neither helps.
func TestLeastCoversTheTTLsInBetween(t *testing.T) {
	ntpd, _ := driftfactor.FindClock("ntpd", driftfactor.Clocks)
	q := driftfactor.Question{Clock: ntpd, Error: 25 * ms, TTL: 100 * ms, Buffer: 2 * ms}
	forAll := q.Least(time.Hour)
	for ; q.TTL <= time.Hour; q.TTL *= 2 {
		if its := q.Least(q.TTL); its > forAll {
			t.Errorf("a TTL of %v needs %v, and the whole range only %v", q.TTL, its, forAll)
		}
	}
}

func TestAnswerIsShort(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawAnswer(rt)
		if !strings.HasPrefix(a.String(), "redlock.WithClockDriftFactor("+a.Factor.String()+")") {
			rt.Fatalf("the factor is not first:\n%v", a)
		}
		for text, lines := range map[string]int{a.String(): 11, a.Overview(): 10} {
			if strings.Count(text, "\n") > lines || !strings.Contains(text, "add --blackout") {
				rt.Fatalf("this is too long, or allows a clock that stops:\n%s", text)
			}
		}
	})
}

func TestFactorForAnyTTLCoversEach(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawAnswer(rt)
		shortest := a.Question
		shortest.TTL = 3 * ms
		if least := shortest.Least(time.Hour); least > a.Factor && strings.Contains(a.String(), "any TTL") {
			rt.Fatalf("some TTL needs %v:\n%v", least, a)
		}
	})
}
