package driftfactor_test

import (
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// worstStep returns a scenario with the worst clocks for a drift and a clock error. Both clocks drift apart all the time.
// The server's is stepped forward by twice the error at the first instant that it has the key, and the holder's loses as much
// almost at once.
func worstStep(q driftfactor.Question, factor driftfactor.Factor) scenario.Scenario {
	swing := driftfactor.Swing(q.Error)
	server := path{on: "A", now: 1, drift: q.Drift}
	server.step(swing)
	server.slew(0, swing, 2*q.TTL)
	holder := path{on: "c1", drift: -q.Drift}
	holder.slew(0, -swing, swing*10/9+1)
	holder.slew(0, -swing, 2*q.TTL)
	sc := oneHolder(q, factor)
	sc.Nodes[0].Clock.Offset = clock.Duration(ms - 1)
	sc.Faults = append(server.faults, holder.faults...)
	return sc
}

// drawBuffered draws the answer for a clock error, and a buffer from just above the default to more than the error needs.
func drawBuffered(rt *rapid.T, clocks ...driftfactor.Clock) driftfactor.Answer {
	ttl := oneOf(rt, "TTL", 3000*ms, 100*ms, 500*ms, 30_000*ms)
	q := driftfactor.Question{
		TTL:   ttl,
		Error: ttl / 1000 * oneOf[time.Duration](rt, "error in thousandths of the TTL", 17, 1, 5, 60, 125),
		Drift: oneOf[clock.Drift](rt, "drift in ppm", 0, 200, 10_000, 70_000) * clock.PPM,
		Clock: oneOf(rt, "clock", clocks...),
	}
	q.Buffer = 2*ms + 4*q.Error*time.Duration(rapid.IntRange(1, 150).Draw(rt, "percent of the error in the buffer"))/100
	a, err := q.Answer()
	if err != nil {
		rt.Skip(err)
	}
	return a
}

func drawLongerTTL(rt *rapid.T, a driftfactor.Answer) time.Duration {
	return a.TTL * oneOf[time.Duration](rt, "TTL in halves of the shortest", 2, 3, 4, 20, 200, 2000) / 2
}

func TestFactorWithBufferSurvivesTheWorstStepAtLongerTTLs(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawBuffered(rt, driftfactor.Clock{})
		longer := a.Question
		longer.TTL = drawLongerTTL(rt, a)
		if err := violation(rt, worstStep(longer, a.Factor)); err != nil {
			rt.Fatalf("with a TTL of %v: %v\n%v", longer.TTL, err, a)
		}
	})
}

// A daemon's rate may be the tighter bound at the shortest TTL. The text must then still name the clock error, if the buffer
// has lowered the factor.
func TestFactorWithBufferIsEnoughWithinThePrintedBounds(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := drawBuffered(rt, driftfactor.Clocks...)
		within := readPremise(a)
		within.TTL = drawLongerTTL(rt, a)
		sc := oneHolder(within.Question, a.Factor)
		var server, holder []scenario.Fault
		sc.Nodes[0].Clock, server = within.drawClock(rt, "A", 1, within.stepsServer)
		sc.Clients[0].Clock, holder = within.drawClock(rt, "c1", -1, within.stepsClient)
		sc.Faults = append(server, holder...)
		if err := violation(rt, sc); err != nil {
			rt.Fatalf("with a TTL of %v: %v\n%v", within.TTL, err, a)
		}
	})
}

// The clocks of worstStep are bad enough to break advice that is slightly wrong.
func TestWorstStepBreaksWhatIsNotAdvised(t *testing.T) {
	const percent = driftfactor.Factor(10_000_000)
	for name, c := range map[string]struct {
		driftfactor.Question
		unsafe, safe driftfactor.Factor
	}{
		"the factor without its buffer": {driftfactor.Question{Error: 50 * ms, TTL: 3000 * ms, Buffer: 2 * ms}, percent, 67 * percent / 10},
		"a little less than the advice": {driftfactor.Question{Error: 50 * ms, TTL: 3000 * ms, Buffer: 102 * ms}, 32 * percent / 10, 34 * percent / 10},
		"a buffer in place of a rate":   {driftfactor.Question{Error: ms, Drift: clock.Percent, TTL: time.Minute, Buffer: 500 * ms}, percent, 2 * percent},
	} {
		if got := c.Factor(); got != c.safe {
			t.Errorf("%s: the advice is %v, want %v", name, got, c.safe)
		}
		if violation(t, worstStep(c.Question, c.unsafe)) == nil {
			t.Errorf("%s: %v holds", name, c.unsafe)
		}
		if err := violation(t, worstStep(c.Question, c.safe)); err != nil {
			t.Errorf("%s: with %v: %v", name, c.safe, err)
		}
	}
}

// With the default buffer, the factor is 2·S/T as in docs/reference/drift-math.md, and the line to paste has no buffer.
func TestDefaultBufferIsNotCounted(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		q := drawBuffered(rt, append([]driftfactor.Clock{{}}, driftfactor.Clocks...)...).Question
		q.Buffer = 2 * ms
		a, err := q.Answer()
		if err != nil {
			rt.Fatal(err)
		}
		allowance := time.Duration(float64(a.Factor) * float64(q.TTL) / 1e9)
		if allowance+time.Microsecond < 2*a.Shift || strings.Contains(strings.ToLower(a.String()), "buffer") {
			rt.Fatalf("the buffer is counted:\n%v", a)
		}
	})
}

func TestBufferToPasteIsExact(t *testing.T) {
	for buffer, want := range map[time.Duration]string{
		0:            "0",
		1500 * 1000:  "1500*time.Microsecond",
		10_500 * ms:  "10500*time.Millisecond",
		12_000 * ms:  "12*time.Second",
		200*ms + 100: "200000100*time.Nanosecond",
	} {
		a, err := driftfactor.Question{Error: 50 * ms, TTL: time.Minute, Buffer: buffer}.Answer()
		if err != nil || !strings.Contains(a.String(), "redlock.WithClockDriftBuffer("+want+")") {
			t.Errorf("want the buffer %s in %v; error: %v", want, a, err)
		}
	}
}
