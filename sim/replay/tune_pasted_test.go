package replay

// These tests use the output of tune as a user does, who pastes the options into the code, and the line "Test" into a test.

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit"
	"driftlock/internal/testkit/child"
	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
	"driftlock/sim/tune"
)

// pasted is what the code in an answer evaluates to.
type pasted struct {
	ttl     time.Duration
	options []redlock.Option
	space   sim.Space
}

var (
	printedCall = regexp.MustCompile(`\.([A-Z]\w+)\(([^()]+)\)`)
	goUnits     = map[string]int64{"time.Second": 1e9, "time.Millisecond": 1e6, "time.Microsecond": 1e3, "clock.PPM": int64(clock.PPM)}
)

// paste evaluates the code that tune prints for some flags, except for one option that the user forgets.
func paste(t *testing.T, flags, forgotten string) (p pasted) {
	t.Helper()
	out := expect(t, "tune --runs 1 "+flags, 0, "Test: sim.Service()", forgotten)
	p.space = sim.Service()
	for _, m := range printedCall.FindAllStringSubmatch(out, -1) {
		digits, unit, _ := strings.Cut(m[2], "*")
		n, _ := strconv.ParseFloat(digits, 64)
		d := time.Duration(int64(n) * goUnits[unit])
		switch m[1] {
		case forgotten:
		case "WithClockDriftFactor":
			p.options = append(p.options, redlock.WithClockDriftFactor(n))
		case "WithClockDriftBuffer":
			p.options = append(p.options, redlock.WithClockDriftBuffer(d))
		case "WithNodeTimeout":
			p.options = append(p.options, redlock.WithNodeTimeout(d))
		case "WithMinValidity":
			p.options = append(p.options, redlock.WithMinValidity(d))
		case "WithOutageBudget":
			p.options = append(p.options, redlock.WithOutageBudget(d))
		case "WithRestartWait":
			// Its argument is the variable ttl, whose value comes later in the output.
			defer func() { p.options = append(p.options, redlock.WithRestartWait(p.ttl)) }()
		case "TTL":
			p.ttl, p.space = d, p.space.TTL(d)
		case "Nodes":
			var least, most int
			fmt.Sscanf(m[2], "%d, %d", &least, &most)
			p.space = p.space.Nodes(least, most)
		case "Drift":
			p.space = p.space.Drift(clock.Drift(d))
		case "Step":
			p.space = p.space.Step(d)
		case "Blackout":
			p.space = p.space.Blackout(d)
		default:
			t.Fatalf("this test cannot paste %s", m[0])
		}
	}
	return p
}

// A usage is a way to work under the lock.
type usage func(p *sim.Process, lock redlock.Locker, ttl time.Duration)

// underDo works for two TTLs, and stops if the lease ends first.
func underDo(p *sim.Process, lock redlock.Locker, ttl time.Duration) {
	redlock.Do(p.Context(), lock, "job", ttl, func(ctx context.Context, _ redlock.Token) error {
		defer p.Critical("job")()
		return clock.Sleep(ctx, p.Clock(), 2*ttl)
	})
}

// withoutRenewal works for a time, whatever is left of the lease.
func withoutRenewal(length time.Duration) usage {
	return func(p *sim.Process, lock redlock.Locker, ttl time.Duration) {
		token, err := lock.Acquire(p.Context(), "job", ttl)
		if err != nil {
			return
		}
		defer lock.Release(p.Context(), "job", token)
		defer p.Critical("job")()
		p.Sleep(length)
	}
}

func TestPrintedOptionsPassCheckInThePrintedSpace(t *testing.T) {
	testkit.Thorough(t)
	const factor, buffer, minValidity = "WithClockDriftFactor", "WithClockDriftBuffer", "WithMinValidity"
	for i, c := range []struct {
		flags  string
		work   usage
		needed string // the option without which Check must fail
		isLong bool
	}{
		{"--drift 1% --ttl 10s --nodes 1", underDo, factor, false},
		{"--clock chrony-limited --hold watch:5s --blackout 2s --pause 2s --nodes 1", underDo, buffer, false},
		{"--drift 1% --hold 8s --nodes 1", withoutRenewal(8 * time.Second), minValidity, false},
		{"--clock chrony --ttl 10s", underDo, factor, true},
		{"--clock-error 50ms --ttl 3s --buffer 200ms", underDo, buffer, true},
		{"--clock chrony-limited --step 200ms --ttl 10s --nodes 3", underDo, factor, true},
		{"--clock chrony-limited --blackout 1s --ttl 6s --buffer 2002ms --nodes 3", underDo, buffer, true},
		{"--clock chrony --hold watch:5s --nodes 3", underDo, factor, true},
		{"--clock-error 50ms --step 200ms --hold watch:5s --pause 2s --nodes 3", underDo, buffer, true},
		{"--clock chrony --ttl 10s --hold 6s --nodes 3", withoutRenewal(6 * time.Second), factor, true},
		{"--drift 1% --hold 90s --nodes 1", withoutRenewal(90 * time.Second), factor, true},
		{"--clock chrony --ttl 2m --nodes 1", underDo, factor, true},
	} {
		check := func(t *testing.T, forgotten string) {
			code := paste(t, c.flags, forgotten)
			simtest.Check(t, code.space, func(p *sim.Process) { c.work(p, p.Lock(code.options...), code.ttl) })
		}
		t.Run(fmt.Sprintf("question%02d", i+1), func(t *testing.T) {
			if c.isLong {
				testkit.Long(t)
			}
			t.Chdir(t.TempDir())
			t.Log("tune", c.flags)
			t.Run("pasted", func(t *testing.T) {
				testkit.FixSeed(t)
				check(t, "")
			})
			t.Run("forgotten", func(t *testing.T) {
				child.Fails(t, func() { check(t, c.needed) }, "two-holders|trusted-too-long|negative-margin")
			})
		})
	}
}

func TestNoSpaceIsPrintedForATTLThatSpacesRefuse(t *testing.T) {
	expect(t, "tune --clock ntpd --ttl 24h", 0, "Test: ")
	if _, out, text := replay("tune --clock ntpd --ttl 25h --json"); strings.Contains(out+text, "sim.Service") {
		t.Error(out, text)
	}
}

// The JSON and the text have a minimum validity only if a grant can have it, with the user's factor and with the advised one.
func TestMinValidityFitsIntoTheLease(t *testing.T) {
	for flags, want := range map[string]bool{
		"--drift 1% --hold 90m --pause 20m":        true,
		"--drift 1% --hold 110m --pause 20m":       false,
		"--drift 1% --hold watch:90m":              false,
		"--drift 1% --hold 110m --factor 0.2":      false,
		"--clock chrony --hold 100m --factor 0.01": false,
	} {
		_, out, text := replay("tune --ttl 2h --json " + flags) // so long a TTL is not simulated
		if !strings.Contains(out, `"space"`) || strings.Contains(out, `"min_validity"`) != want || strings.Contains(text, "WithMinValidity") != want {
			t.Errorf("%s: want a minimum validity: %v\n%s%s", flags, want, out, text)
		}
	}
}

// Most servers stand still for the stated pause, from just before an acquire or from within it.
func TestAdvisedOutageBudgetOutlastsTheStall(t *testing.T) {
	const stall = 6 * time.Second
	code := paste(t, fmt.Sprint("--clock quartz --hold 1s --pause ", stall), "")
	isAdvised := tune.Vary("advised", false, true)
	g, err := tune.Experiment{
		Axes: []tune.Dimension{isAdvised, tune.TTLs(code.ttl), tune.Servers(3), tune.Clients(1)},
		Runs: 20,
		Edit: func(sc *sim.Scenario, _ tune.Setting) {
			sc.Lock.Retry = scenario.Retry{Default: true}
			for _, server := range sc.Nodes[:2] {
				at := clock.Duration(sc.Seed) * clock.Duration(10*time.Microsecond)
				sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Pause, On: server.Name, At: at, For: clock.Duration(stall)})
			}
		},
		Workload: func(p *sim.Process, s tune.Setting) {
			lock := p.Lock()
			if isAdvised.In(s) {
				lock = p.Lock(code.options...)
			}
			lock.Acquire(p.Context(), "job", code.ttl)
		},
	}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if g.Cell(0).FailedAcquires != 20 || g.Cell(1).Grants != 20 {
		t.Errorf("each acquire should fail with the default options, and succeed with the advised ones:\n%v", g)
	}
}
