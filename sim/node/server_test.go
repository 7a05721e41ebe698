package node

import (
	"os/exec"
	"strings"
	"testing"

	"driftlock/clock"
)

func TestNewServerRefusesAFaultThatItWouldIgnore(t *testing.T) {
	t.Parallel()
	for _, kind := range []FaultKind{"", "puase", "evict"} {
		func() {
			defer func() {
				if message, _ := recover().(string); !strings.Contains(message, "use a constant of FaultKind") {
					t.Errorf("kind %q: got the panic %q", kind, message)
				}
			}()
			NewServer(Config{}, clock.Rate{}, Fault{Kind: kind})
		}()
	}
	for _, kind := range []FaultKind{Pause, Suspend, Blackout, Crash, ClockStep, ClockRate, ClockFreeze, Loading, ReadOnly, OOM} {
		NewServer(Config{}, clock.Rate{}, Fault{Kind: kind})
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
