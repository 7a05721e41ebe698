package job

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jonboulle/clockwork"
)

func TestProgress(t *testing.T) {
	for want, p := range map[string]*Progress{
		"300 of 1300 runs, 100/s, 7 found, 10s left": {from: 100, to: 1300},
		"300 of 9000 runs, 150/s, 7 found, 3s left":  {to: 9000, budget: 5 * time.Second},
		"300 runs, 150/s, 7 found":                   {},
	} {
		var out strings.Builder
		fake := clockwork.NewFakeClock()
		p.w, p.now, p.start = &out, fake.Now, fake.Now()
		fake.Advance(2 * time.Second)
		p.Update(300, 7)
		p.Update(301, 7) // too soon to be drawn
		p.Clear()
		if out.String() != eraseLine+want+eraseLine {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}

func TestNoProgressInALog(t *testing.T) {
	log, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if NewProgress(log, 0, 1, 0) != nil {
		t.Error("a file is taken for a terminal")
	}
}
