package progress

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/clock"
	"driftlock/sim/internal/goruntime/callsite"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/history/callinfo"
	"driftlock/sim/internal/run/config"
	"driftlock/sim/scenario"
)

var hourLong = &scenario.Scenario{Until: clock.Duration(time.Hour)}

// wantLines compares the beginnings of what a Meter prints during a search.
func wantLines(t *testing.T, search func(m *Meter), want ...string) {
	wantLinesAtLoad(t, 1, search, want...)
}

// wantLinesAtLoad is wantLines for a search that shares its core with other processes.
func wantLinesAtLoad(t *testing.T, load time.Duration, search func(m *Meter), want ...string) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		began := time.Now()
		cpuTime := func() time.Duration { return time.Since(began) / load }
		m := start("searching", func(line string) { lines = append(lines, line) }, cpuTime)
		search(m)
		m.Stop()
		if !slices.EqualFunc(lines, want, strings.HasPrefix) {
			t.Errorf("it prints\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
		}
	})
}

// A napper is a run that gets one minute further in each second.
type napper struct{ began time.Time }

func (n napper) Now() int64 { return 60 * int64(time.Since(n.began)) }

func (napper) Busiest() *callsite.Loop {
	return &callsite.Loop{Machine: "c1", Times: 400_001, Within: 400 * time.Second, Trace: "goroutine 7:\nmain.poll()\n\t/app/poll.go:12"}
}

func TestSpeaksInsideARun(t *testing.T) {
	wantLines(t, func(m *Meter) {
		m.Show(Extrapolated("the first run", 0, 0, 10))
		m.BeginRun(hourLong).Run.Store(new(config.Running(napper{time.Now()})))
		time.Sleep(25 * time.Second)
	},
		"still searching after 10s: the first run; this run is at 10m of 1h; at least 10m to go",
		"runs are slow, at about 1m for 1h of simulated time: a goroutine of c1 wakes every 1ms at poll.go:12. To see what",
		"still searching after 20s: the first run; this run is at 20m of 1h; at least 10m to go")
}

func TestBusyComputerMakesNoRunSlow(t *testing.T) {
	search := func(m *Meter) {
		for range 30 {
			m.BeginRun(hourLong)
			time.Sleep(373 * time.Millisecond)
			m.EndRun(nil)
		}
	}
	wantLinesAtLoad(t, 40, search, "still searching after 10s")
	wantLinesAtLoad(t, 4, search, "still searching after 10s", "runs are slow, at about 93ms")
}

func TestNamesTheFrequentRequest(t *testing.T) {
	h := &history.History{Calls: []history.Call{{Name: "SET", Key: "other", Text: "SET other 1"}}}
	for range 3000 {
		h.Calls = append(h.Calls, history.Call{Name: "LLEN", Key: "jobs", Text: "LLEN jobs", Site: "poll.go:9"})
	}
	for range 4000 {
		h.Calls = append(h.Calls, history.Call{Name: "GET", Key: "page", Text: "GET page", Trip: callinfo.Trip{IsForAction: true}})
	}
	wantLines(t, func(m *Meter) {
		runs := 0
		m.Follow(func() Stage { return Extrapolated(fmt.Sprint(runs, " done"), runs, runs, 106) })
		for ; runs < 8; runs++ {
			m.BeginRun(hourLong)
			time.Sleep(1500 * time.Millisecond)
			m.EndRun(h)
		}
	},
		"still searching after 10s: 6 done; about 2m30s to go",
		"runs are slow, at about 1.5s for 1h of simulated time: a run sends LLEN jobs 3000 times at poll.go:9. "+
			"To see what takes the time, pass -cpuprofile=cpu.out.")
}

func TestTimeToGoCountsReruns(t *testing.T) {
	wantLines(t, func(m *Meter) {
		const runsOfScenario = 4
		done := 0
		m.Follow(func() Stage { return Stage{RunsDone: done, RunsLeft: 1000} })
		for ; done < 300; done++ {
			for range runsOfScenario {
				m.BeginRun(hourLong)
				time.Sleep(11 * time.Millisecond)
				m.EndRun(nil)
			}
		}
	}, "still searching after 10s; about 45s to go") // 44s, but the stage is up to staleAfter old
}

func TestFastRunsGetNoAdvice(t *testing.T) {
	wantLines(t, func(m *Meter) {
		m.Show(Stage{Text: "shrinking", Ends: time.Now().Add(30 * time.Second)})
		for range 1500 {
			m.BeginRun(hourLong)
			time.Sleep(10 * time.Millisecond)
			m.EndRun(nil)
		}
	}, "still searching after 10s: shrinking; at most 20s to go")
}

func TestLinesGrowRarer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := 0
		m := Start("searching", func(string) { lines++ })
		time.Sleep(time.Hour)
		m.Stop()
		if lines < 12 || lines > 24 {
			t.Errorf("%d lines in an hour", lines)
		}
	})
}
