package sqlhost

import (
	"testing"
	"time"
)

func TestWallClockTicksAndFollowsItsHost(t *testing.T) {
	c, began := StartedAt(time.UnixMicro(100)), int64(0)
	for i, step := range []struct{ host, want int64 }{{100, 100}, {100, 101}, {100, 102}, {101, 103}, {200, 200}, {50, 50}, {50, 51}} {
		c.setWall(time.UnixMicro(step.host))
		began = c.beginRequest(began)
		if began != step.want*tick {
			t.Errorf("request %d begins at %d ns, want %d µs", i, began, step.want)
		}
	}
	if other := c.beginRequest(0); other != began {
		t.Errorf("another session begins at %d ns, want %d", other, began)
	}
}
