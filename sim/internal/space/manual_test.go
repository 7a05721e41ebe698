package space_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/sim"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/internal/space"
	"driftlock/sim/scenario"
)

// methodRow matches a row of the reference's tables of methods: the name, the meaning, and the two defaults.
var methodRow = regexp.MustCompile("(?m)^\\| `([A-Z]\\w*)\\(.*?\\)` \\| .+ \\| (.+) \\| (.+) \\|$")

// statedDefaults are those of a method in Service, and in the other spaces.
type statedDefaults struct{ service, others string }

func readDefaults(t *testing.T) map[string]statedDefaults {
	t.Helper()
	page, err := os.ReadFile("../../../docs/reference/spaces.md")
	if err != nil {
		t.Fatal(err)
	}
	defaults := map[string]statedDefaults{}
	for _, row := range methodRow.FindAllStringSubmatch(string(page), -1) {
		defaults[row[1]] = statedDefaults{service: row[2], others: row[3]}
	}
	return defaults
}

func TestManualHasEachMethod(t *testing.T) {
	var setters []string
	spaceType := reflect.TypeFor[sim.Space]()
	for method := range spaceType.Methods() {
		if method.Type.Out(0) == spaceType {
			setters = append(setters, method.Name)
		}
	}
	if listed := slices.Sorted(maps.Keys(readDefaults(t))); !slices.Equal(listed, setters) {
		t.Errorf("docs/reference/spaces.md has rows for\n%v, but the methods are\n%v", listed, setters)
	}
}

// TestManualHasTheDefaults puts the values of generated scenarios into words, with which the reference's cell must begin.
func TestManualHasTheDefaults(t *testing.T) {
	stated := readDefaults(t)
	for _, c := range []struct {
		method          string
		service, others func(space.Space) string // nil: the cell has no figure
	}{
		{"Clients", usualClients, usualClients},
		{"Nodes", usualNodes, usualNodes},
		{"Survivors", usualSurvivors, nil},
		{"Drift", usualDrift, nil},
		{"Offsets", usualOffsetsInTTLs, usualOffsetsInMinutes},
		{"Date", usualDate, usualDate},
		{"Latency", usualLatency, usualLatency},
		{"Loss", usualLoss, usualLoss},
		{"SocketBuffers", usualSocketBuffers, nil},
		{"TTL", usualTTL, usualTTL},
		{"Factor", usualFactors, usualFactors},
		{"Buffer", usualBuffer, usualBuffer},
		{"Timeouts", usualLimitOfTimeouts, usualTimeouts},
		{"Retry", usualAttempts, usualAttempts},
		{"Pauses", usualPauses, usualPauses},
		{"Length", usualLength, usualLength},
		{"Recovery", usualRecovery, nil},
		{"ShutdownGrace", usualGrace, nil},
	} {
		compare := func(sp space.Space, describe func(space.Space) string, cell string) {
			if describe == nil {
				return
			}
			want := describe(sp)
			if !regexp.MustCompile("^" + regexp.QuoteMeta(want) + "($|,| or [a-z])").MatchString(cell) {
				t.Errorf("without %s, the space %s has %q, but the reference says %q", c.method, sp.Name(), want, cell)
			}
		}
		compare(space.Service(), c.service, stated[c.method].service)
		compare(space.Tame(), c.others, stated[c.method].others)
	}
}

// extremes makes half of its choices at an end of their range, so that a few scenarios reach the limits of a space.
type extremes struct{ space.Seeded }

func (e extremes) Int(label string, low, high int64) int64 {
	switch e.Seeded.Int(label+".end", 0, 3) {
	case 0:
		return low
	case 1:
		return high
	}
	return e.Seeded.Int(label, low, high)
}

// valuesIn returns the different values that occur in the scenarios of a space, in order.
func valuesIn[V cmp.Ordered](sp space.Space, of func(sc *scenario.Scenario) []V) (values []V) {
	for seed := range space.Seeded(400) {
		sc := space.Draw(sp, extremes{seed})
		values = append(values, of(&sc)...)
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// rangeOf returns "2 to 3", or "2" if there is only one value.
func rangeOf[V any](values []V, text func(V) string) string {
	if len(values) == 1 {
		return text(values[0])
	}
	return text(values[0]) + " to " + text(values[len(values)-1])
}

// choiceOf returns "1, 2 or 3".
func choiceOf[V any](values []V) string {
	var texts []string
	for _, v := range values {
		texts = append(texts, fmt.Sprint(v))
	}
	last := len(texts) - 1
	if last == 0 {
		return texts[0]
	}
	return strings.Join(texts[:last], ", ") + " or " + texts[last]
}

func plainly[V any](v V) string { return fmt.Sprint(v) }

// scale is the TTL of the spaces whose values are stated in TTLs. It is so long that no fixed minimum hides them.
const scale = clock.Duration(100 * time.Second)

func scaled(sp space.Space) space.Space { return sp.TTL(time.Duration(scale)) }

func inTTLs(d clock.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d < scale:
		return fmt.Sprintf("TTL/%g", float64(scale)/float64(d))
	}
	return fmt.Sprintf("%g TTL", float64(d)/float64(scale))
}

func withUnit(d clock.Duration) string {
	switch d := time.Duration(d); {
	case d == 0:
		return "0"
	case d < time.Second:
		return fmt.Sprintf("%g ms", d.Seconds()*1000)
	default:
		return fmt.Sprintf("%g s", d.Seconds())
	}
}

func usualClients(sp space.Space) string {
	return rangeOf(valuesIn(sp, func(sc *scenario.Scenario) []int { return []int{len(sc.Clients)} }), plainly)
}

func usualNodes(sp space.Space) string {
	return rangeOf(valuesIn(sp, func(sc *scenario.Scenario) []int { return []int{len(sc.Nodes)} }), plainly)
}

func usualSurvivors(sp space.Space) string {
	survivors := valuesIn(sp, func(sc *scenario.Scenario) []int {
		clients, _ := sc.Machines()
		for _, f := range sc.Faults {
			if staysDown := f.For == 0 && (f.Kind == "crash" || f.Kind == "shutdown"); staysDown {
				clients = slices.DeleteFunc(clients, func(name string) bool { return name == f.On })
			}
		}
		return []int{len(clients)}
	})
	return plainly(survivors[0])
}

func usualDrift(sp space.Space) string {
	differences := valuesIn(sp.Buffer(0), func(sc *scenario.Scenario) []int64 {
		return []int64{sc.Nodes[0].Clock.Rate.Elapsed(1e9) - sc.Clients[0].Clock.Rate.Elapsed(1e9)}
	})
	return fmt.Sprintf("two clocks differ by up to %.2g %%", float64(slices.Max(differences))/1e7)
}

func largestOffset(sp space.Space) clock.Duration {
	return slices.Max(valuesIn(scaled(sp), func(sc *scenario.Scenario) []clock.Duration {
		return []clock.Duration{sc.Clients[0].Clock.Offset, -sc.Clients[0].Clock.Offset}
	}))
}

func usualOffsetsInTTLs(sp space.Space) string { return "up to " + inTTLs(largestOffset(sp)) }

func usualOffsetsInMinutes(sp space.Space) string {
	return fmt.Sprintf("up to %g min", time.Duration(largestOffset(sp)).Minutes())
}

func usualDate(sp space.Space) string {
	return time.Unix(0, arith.Epoch(space.Generate(sp, 1).Date)).UTC().Format("2006-01-02 15:04 MST")
}

func usualLatency(sp space.Space) string {
	return rangeOf(valuesIn(scaled(sp), func(sc *scenario.Scenario) []clock.Duration {
		delay := sc.Network.Request.Delay
		return []clock.Duration{delay.Min, max(delay.Min, delay.Max)}
	}), func(d clock.Duration) string {
		if d == clock.Duration(time.Millisecond) { // the least latency does not grow beyond that
			return withUnit(d)
		}
		return inTTLs(d)
	})
}

func usualLoss(sp space.Space) string {
	shares := valuesIn(sp, func(sc *scenario.Scenario) []float64 {
		return []float64{float64(sc.Network.Request.LossPPM) / 1e4, float64(sc.Network.Reply.LossPPM) / 1e4}
	})
	return rangeOf(shares, plainly) + " %"
}

func usualSocketBuffers(sp space.Space) string {
	megabytes := valuesIn(sp, func(sc *scenario.Scenario) []int { return []int{sc.Service.SocketBuffer >> 20} })
	return rangeOf(megabytes, plainly) + " MB"
}

// durationsIn is valuesIn for one duration of each scenario.
func durationsIn(sp space.Space, of func(sc *scenario.Scenario) clock.Duration) []clock.Duration {
	return valuesIn(sp, func(sc *scenario.Scenario) []clock.Duration { return []clock.Duration{of(sc)} })
}

func usualTTL(sp space.Space) string {
	return rangeOf(durationsIn(sp, func(sc *scenario.Scenario) clock.Duration { return sc.Lock.TTL }), withUnit)
}

func usualFactors(sp space.Space) string {
	return choiceOf(valuesIn(sp, func(sc *scenario.Scenario) []string { return []string{sc.Lock.Factor} }))
}

func usualBuffer(sp space.Space) string {
	return rangeOf(durationsIn(sp, func(sc *scenario.Scenario) clock.Duration { return sc.Lock.Buffer }), withUnit)
}

func usualTimeouts(sp space.Space) string {
	node := durationsIn(scaled(sp), func(sc *scenario.Scenario) clock.Duration { return sc.Lock.NodeTimeout })
	multiples := valuesIn(sp, func(sc *scenario.Scenario) []float64 {
		return []float64{float64(sc.Lock.GiveUp) / float64(sc.Lock.NodeTimeout)}
	})
	return fmt.Sprintf("`node` is %s, and `giveUp` is %s times that", rangeOf(node, inTTLs), choiceOf(multiples))
}

func usualLimitOfTimeouts(sp space.Space) string {
	parts := valuesIn(sp, func(sc *scenario.Scenario) []float64 {
		return []float64{float64(sc.Service.Recovery) / float64(max(sc.Lock.NodeTimeout, sc.Lock.GiveUp))}
	})
	return fmt.Sprintf("as in other spaces, but each is at most 1/%g of the recovery period", parts[0])
}

func usualAttempts(sp space.Space) string {
	return choiceOf(valuesIn(sp, func(sc *scenario.Scenario) []int { return []int{sc.Lock.Retry.Tries} })) + " attempts"
}

func usualPauses(sp space.Space) string {
	lengths := valuesIn(scaled(sp), func(sc *scenario.Scenario) (lengths []clock.Duration) {
		for _, f := range sc.Faults {
			if f.Kind == "pause" && f.For < scenario.MaxSpan {
				lengths = append(lengths, f.For)
			}
		}
		return lengths
	})
	return "up to " + inTTLs(slices.Max(lengths))
}

func usualLength(sp space.Space) string {
	shortest := func(clients int) clock.Duration {
		return durationsIn(scaled(sp).Clients(clients, clients), func(sc *scenario.Scenario) clock.Duration {
			return clock.Duration(min(rules.CalmFrom(sc), int64(sc.Until)))
		})[0]
	}
	perClient := shortest(3) - shortest(2)
	return fmt.Sprintf("%s for each client plus %s, up to %s", inTTLs(perClient), inTTLs(shortest(2)-2*perClient), inTTLs(shortest(20)))
}

// multipleWithMinimum describes a duration that grows with the TTL, but is never below some minimum.
func multipleWithMinimum(sp space.Space, of func(sc *scenario.Scenario) clock.Duration) string {
	multiple, minimum := durationsIn(scaled(sp), of), durationsIn(sp.TTL(time.Second), of)
	return rangeOf(multiple, inTTLs) + ", and at least " + rangeOf(minimum, withUnit)
}

func usualRecovery(sp space.Space) string {
	return multipleWithMinimum(sp, func(sc *scenario.Scenario) clock.Duration { return sc.Service.Recovery })
}

func usualGrace(sp space.Space) string {
	return multipleWithMinimum(sp, func(sc *scenario.Scenario) clock.Duration { return sc.Service.Shutdown })
}
