package driftfactor_test

// The harness of rule_test.go: questions, clocks that meet the premise of their answer, and a lock that meets those clocks.

import (
	"regexp"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/node"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

const ms = time.Millisecond

func oneOf[T any](rt *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(rt, label)
}

// towards draws a value from -limit to limit. Mostly it is the end that sign names, or else the other one.
func towards[N ~int64](rt *rapid.T, label string, sign, limit N) N {
	between := N(rapid.Int64Range(-int64(limit), int64(limit)).Draw(rt, label))
	return oneOf(rt, label+" or an end", sign*limit, sign*limit, -sign*limit, between)
}

func drawAnswer(rt *rapid.T) driftfactor.Answer {
	ttl := oneOf(rt, "TTL", 10_000*ms, 10*ms, 250*ms, 1000*ms, 30_000*ms, time.Hour)
	q := driftfactor.Question{
		TTL:    ttl,
		Error:  ttl / 1000 * oneOf[time.Duration](rt, "error in thousandths of the TTL", 5, 0, 1, 13, 50, 125, 200, 249, 1000),
		Drift:  oneOf[clock.Drift](rt, "drift in ppm", 0, 0, 200, 10_000, 70_000) * clock.PPM,
		Clock:  oneOf(rt, "clock", append([]driftfactor.Clock{{}, {}}, driftfactor.Clocks...)...),
		Buffer: oneOf(rt, "buffer", 2*ms, 0, ms),
	}
	if oneOf(rt, "the error is unknown", false, false, false, true) {
		q = q.WithUnknownError()
	}
	a, err := q.Answer()
	if err != nil {
		rt.Skip(err)
	}
	return a
}

var printedShift = regexp.MustCompile(`^Within any \S+, no clock gains or loses more than (\S+)\.\n`)

// A premise is what the text of an answer demands of the clocks. Whatever the text does not rule out may happen.
type premise struct {
	driftfactor.Question
	shift                    time.Duration // 0 if the text bounds only rates
	slew                     clock.Drift   // 0: any
	stepsServer, stepsClient bool
}

func readPremise(a driftfactor.Answer) premise {
	text := a.Premise()
	p := premise{Question: a.Question, stepsServer: true}
	if match := printedShift.FindStringSubmatch(text); match != nil {
		p.shift, _ = time.ParseDuration(match[1])
	}
	if strings.Contains(text, "no oscillator is more than") { // it comes with the settings of the daemon
		p.slew, p.stepsServer = a.Clock.Slew, false
	}
	if !strings.Contains(text, "no clock is ever more than "+arith.Span(clock.Duration(a.Error))+" off") && a.Error > 0 {
		p.Error = 10 * a.TTL // as good as any
	}
	p.stepsClient = p.stepsServer && !strings.Contains(text, "no client's clock is stepped")
	return p
}

// A path is the clock of one machine. It drifts, and on top of that it is corrected.
type path struct {
	on          string
	drift       clock.Drift
	now, offset time.Duration // the offset is that of the corrections alone
	faults      []scenario.Fault
}

// slew corrects the clock towards an offset for some time, no faster than a limit. The limit 0 is 90 %.
func (p *path) slew(limit clock.Drift, to, length time.Duration) {
	if limit == 0 {
		limit = 900_000 * clock.PPM
	}
	ppb := clock.Drift(max(-float64(limit), min(float64(limit), 1e9*float64(to-p.offset)/float64(length))))
	if rate := (p.drift + ppb).Rate(); !rate.IsZero() {
		p.add(scenario.Fault{Kind: "rate", For: clock.Duration(length), Rate: rate})
	}
	p.now += length
	p.offset += time.Duration(float64(length) * float64(ppb) / 1e9)
}

func (p *path) step(to time.Duration) {
	if to != p.offset {
		p.add(scenario.Fault{Kind: "step", By: clock.Duration(to - p.offset)})
	}
	p.offset = to
}

func (p *path) add(f scenario.Fault) {
	f.On, f.At = p.on, clock.Duration(p.now)
	p.faults = append(p.faults, f)
}

// drawClock draws a clock within the premise. Sign is the direction that harms the lock: 1 for a server, -1 for a holder.
func (within premise) drawClock(rt *rapid.T, on string, sign time.Duration, steps bool) (scenario.Clock, []scenario.Fault) {
	p := path{on: on, drift: towards(rt, "drift", clock.Drift(sign), within.Drift)}
	p.offset = towards(rt, "first offset", -sign, within.Error)
	start := scenario.Clock{Offset: clock.Duration(p.offset + oneOf(rt, "phase within a millisecond", 0, ms-1))}
	for p.now < within.TTL*5/2 {
		length := within.TTL / oneOf[time.Duration](rt, "slews in a TTL", 2, 4, 8)
		p.slew(within.slew, towards(rt, "slew to", sign, within.Error), length)
		if steps && rapid.Bool().Draw(rt, "step") {
			p.step(towards(rt, "step to", 1, within.Error))
		}
	}
	return start, p.faults
}

// oneHolder has one server, no latency, and a client that takes some steps and then uses its lease to the end.
func oneHolder(q driftfactor.Question, factor driftfactor.Factor, between ...scenario.Step) scenario.Scenario {
	sc := scenario.Scenario{Version: scenario.Version, Until: clock.Duration(3 * q.TTL)}
	sc.Lock = scenario.Plain(1, 1).Lock
	sc.Lock.TTL, sc.Lock.Factor, sc.Lock.Buffer = clock.Duration(q.TTL), factor.String(), clock.Duration(q.Buffer)
	sc.Nodes = []scenario.Node{{Name: "A", Config: node.Config{Expiry: node.NonStrict}}}
	steps := append([]scenario.Step{{Do: "acquire", Key: "k"}}, between...)
	sc.Clients = []scenario.Client{{Name: "c1", Steps: append(steps, scenario.Step{Do: "hold", Key: "k", Percent: 100})}}
	return sc
}

// violation runs a scenario, and returns the violation of an invariant, if there is one.
func violation(rt rapid.TB, sc scenario.Scenario) error {
	v, err := sim.Test(sc)
	if err != nil || len(v.Leases) == 0 {
		rt.Fatalf("the run shows nothing: %v", err)
	}
	return v.Err()
}
