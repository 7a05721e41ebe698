package tune

import (
	"strings"
	"testing"
	"time"
)

func TestSlowSweepSaysHowFarItIs(t *testing.T) {
	var out strings.Builder
	var now time.Time
	progress := cellProgress(&out, 6, func() time.Time { return now })
	for done := range 6 {
		progress(done)
		now = now.Add(6 * time.Second)
	}
	const want = "tune: 2 of 6 cells are measured after 12s\ntune: 4 of 6 cells are measured after 24s\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
