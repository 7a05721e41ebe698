package bubble_test

import (
	"log"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit/child"
	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/history"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/simtest"
)

// trace returns the lines of a run that are about logs.
func trace(h *history.History, f story.Filter) (text string) {
	for line := range story.Select(h, invariants.Verdict{}, f) {
		if strings.Contains(line.Text, "log") {
			text += line.Text + "\n"
		}
	}
	return text
}

func TestLogHandler(t *testing.T) {
	h := mustRun(t, plain(false, 1), func(p *sim.Process) {
		if p.Client() == "c2" {
			logger := slog.New(simtest.LogHandler(p, nil)).With("job", 7)
			p.Logf("before")
			p.Sleep(time.Second)
			logger.Debug("hidden")
			logger.Info("waiting")
			logger.Info("waiting")
			p.Sleep(time.Second)
			p.Logf("after")
		}
	})
	const before, line, after = "c2 logs: before\n", "c2 logs: level=INFO msg=waiting job=7\n", "c2 logs: after\n"
	for filter, want := range map[story.Filter]string{
		{}:                      before + line + after,
		{All: true}:             before + line + line + after,
		{From: 2 * time.Second}: after,
	} {
		if got := trace(h, filter); got != want {
			t.Errorf("%+v:\n%swant\n%s", filter, got, want)
		}
	}
}

func TestLongLog(t *testing.T) {
	h := mustRun(t, plain(false, 1), func(p *sim.Process) {
		if p.Client() == "c1" {
			logger := slog.New(simtest.LogHandler(p, nil))
			for range 20_000 {
				logger.Info("again")
			}
			logger.Info(strings.Repeat("é", 5000))
		}
	})
	want := "(10000 earlier log lines were dropped)\nc1 logs: level=INFO msg=again\nc1 logs: level=INFO msg=éé"
	if got := trace(h, story.Filter{}); !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "é…\n") {
		t.Errorf("got %.300s", got)
	}
}

func TestDefaultLoggerChangesNoRun(t *testing.T) {
	machines.Need(t)
	racing := func(logs bool) sim.Workload {
		return func(p *sim.Process) {
			var all sync.WaitGroup
			for i := range 4 {
				all.Go(func() {
					if logs {
						log.Printf("at %p", new(int))
						slog.Warn("busy", "n", i)
					}
					p.Logf("%d", i)
				})
			}
			all.Wait()
		}
	}
	for seed := range uint64(10) {
		sc := plain(seed%2 == 0, seed)
		h := mustRun(t, sc, racing(true))
		if h.Hash() != mustRun(t, sc, racing(false)).Hash() {
			t.Errorf("seed %d: logging changes the run", seed)
		}
		got := trace(h, story.Filter{})
		if !strings.Contains(got, "c1 logs: at 0x") || !strings.Contains(got, "c2 logs: WARN busy n=3\n") {
			t.Errorf("seed %d:\n%s", seed, got)
		}
	}
}

func TestExitPrintsTheLastLines(t *testing.T) {
	machines.Need(t)
	if os.Getenv("EXIT") != "" {
		on(t, "c2", func(*sim.Process) {
			slog.Error("no config")
			log.Fatal("giving up")
		})
	}
	var stderr strings.Builder
	child := exec.Command(os.Args[0], "-test.run=^TestExitPrintsTheLastLines$")
	child.Env, child.Stderr = append(os.Environ(), "EXIT=1"), &stderr
	want := "c2: ERROR no config\nc2: giving up\nsim: c2 calls os.Exit"
	if err := child.Run(); err == nil || !strings.HasPrefix(stderr.String(), want) {
		t.Errorf("%v: %s", err, &stderr)
	}
}

// Printing must not order goroutines for the race detector more than it has to.
func TestRaceBesideLogLineIsFound(t *testing.T) {
	machines.Need(t)
	needRaceDetector(t)
	for name, racy := range map[string]func(count *int){
		"logged":  func(count *int) { *count++; slog.Info("counted") },
		"printed": func(count *int) { os.Stderr.WriteString("counting\n"); *count++ },
	} {
		t.Run(name, func(t *testing.T) {
			child.Fails(t, func() { runTwice(t, racy) }, `DATA RACE \w+ at \S+ by goroutine \d+: \S+TestRaceBesideLogLine`)
		})
	}
}

// runTwice calls a function on two goroutines of one client, with the same variable.
func runTwice(t *testing.T, f func(*int)) {
	on(t, "c1", func(*sim.Process) {
		var shared int
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() {
				f(&shared)
				time.Sleep(time.Second)
			})
		}
		all.Wait()
	})
}
