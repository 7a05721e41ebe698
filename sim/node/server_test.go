package node

import (
	"os/exec"
	"strings"
	"testing"

	"driftlock/clock"
)

func TestNewServerRefusesAFaultThatItWouldIgnore(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		faults []Fault
		want   string
	}{
		{[]Fault{{}}, "use a constant of FaultKind"},
		{[]Fault{{Kind: "puase"}}, "use a constant of FaultKind"},
		{[]Fault{{Kind: "evict"}}, "use a constant of FaultKind"},
		{[]Fault{{Kind: Pause, For: -1}}, "must not be negative"},
		{[]Fault{{Kind: ClockStep, By: 3, For: 1}}, "has no duration"},
		{[]Fault{{Kind: Pause, By: 3}}, "only a ClockStep"},
		{[]Fault{{Kind: ClockFreeze, Rate: clock.Ratio(11, 10)}}, "only a ClockRate"},
		{[]Fault{{Kind: Pause, Refuse: true}}, "only a Crash"},
		{[]Fault{{Kind: Pause, At: 5, For: 2}, {Kind: Pause, At: 1}}, `fault 1, "pause": it overlaps`},
	} {
		func() {
			defer func() {
				if message, _ := recover().(string); !strings.Contains(message, c.want) {
					t.Errorf("%+v: got the panic %q, want %q", c.faults, message, c.want)
				}
			}()
			NewServer(Config{}, clock.Rate{}, c.faults...)
		}()
	}
	NewServer(Config{}, clock.Rate{}, Fault{Kind: Pause, For: 2}, Fault{Kind: Pause, At: 2}, Fault{Kind: ClockStep}, Fault{Kind: ClockStep})
	for _, kind := range []FaultKind{Pause, Suspend, Blackout, Crash, ClockStep, ClockRate, ClockFreeze, Loading, ReadOnly, OOM} {
		NewServer(Config{}, clock.Rate{}, Fault{Kind: kind})
	}
}

func TestUnknownWordPanics(t *testing.T) {
	for want, call := range map[string]func(){
		`Persistence "aof"`:  func() { NewServer(Config{Persistence: "aof"}, clock.Rate{}) },
		`Persistence "rdb"`:  func() { NewServer(Config{Persistence: Always}, clock.Rate{}).Restart(1, 0, "rdb") },
		`Expiry "lazy"`:      func() { NewServer(Config{Expiry: "lazy"}, clock.Rate{}) },
		`QuarantineOn "utc"`: func() { NewServer(Config{QuarantineOn: "utc"}, clock.Rate{}) },
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if message, _ := recover().(string); !strings.Contains(message, want) {
					t.Errorf("got the panic %q", message)
				}
			}()
			call()
		})
	}
}

// A fake transport over these servers should not have to build a Redis client.
func TestNodeNeedsNoRedisClient(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps").Output()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(out), "go-redis") {
		t.Errorf("package node depends on go-redis:\n%s", out)
	}
}

func TestClockStepsOnce(t *testing.T) {
	t.Parallel()
	var m Machine
	m.Plan(0, clock.Rate{}, nil, Fault{Kind: ClockStep, At: 10, For: 5, By: 300})
	if got := m.Wall.At(100); got != 400 {
		t.Errorf("after a step of 300 ns, the clock shows %d at 100 ns", got)
	}
}
