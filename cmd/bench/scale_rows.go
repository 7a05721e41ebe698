package main

// The rows of "bench scale", and their inputs. Those of tests are in the folder scale.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/sim/scenario"
)

// The sizes are large enough that the start of a process hides no square, and small enough that all rows take under two minutes.
var scaleRows = []scaleRow{
	{"run, grants", "turns", 300, 0, onScenario(turns, "run")},
	{"run, keys", "keys", 300, 0, onScenario(turnsOnKeys, "run")},
	{"run --html", "turns", 300, 0, onScenario(turns, "run", "--html", "run.html")},
	{"run --at", "turns", 300, 0, onScenario(turns, "run", "--at", "5s")},
	{"run that fails", "turns", 30, 1, onScenario(failingTurns, "run")},
	{"run, restarts", "crashes", 50, 0, onScenario(restarts, "run")},
	{"run, pauses", "faults", 1000, 0, onScenario(withFaults(scenario.Fault{Kind: "pause", For: millisecond}), "run")},
	{"run, clock steps", "faults", 1000, 0, onScenario(withFaults(scenario.Fault{Kind: "step", By: 1000}), "run")},
	{"diff", "turns", 300, 0, onScenario(turns, "diff", "--factor", "0.05")},
	{"shrink", "faults", 20, 1, onScenario(manyFaults, "shrink", "--print")},
	{"search", "seeds", 300, 0, replayWith("search --space drift --seeds %d")},
	{"tune --measured", "servers", 3, 0, tuneMeasured},
	{"sweep with report", "runs", 30, 0, replayWith("tune --factor 0.01,0.02,0.03 --runs %d --out report")},
	{"sweep, cells", "cells", 100, 0, func(l *lab, n int) (*exec.Cmd, error) { return l.sweepOf(n, "--out", "report") }},
	{"sweep, clients", "clients", 3, 0, replayWith("tune --factor 0.01,0.02 --runs 50 --clients %d")},
	{"sweep of workers, fixed length", "clients", 3, 0, inTestNamed("TestSweep")},
	{"merge", "cells", 100, 0, mergeSweep},
	{"property, checks", "checks", 100, 0, inTestNamed("TestChecks")},
	{"property, clients", "clients", 3, 0, inTestNamed("TestProperty")},
	{"property that fails", "clients", 3, 1, inTestNamed("TestFailingProperty")},
	{"Check, one lease", "clients", 2, 0, inTestNamed("TestLease")},
	{"Check, keys", "keys", 1, 0, inTestNamed("TestKeys")},
	{"Check, workers, fixed length", "clients", 3, 0, inTestNamed("TestWorkers")},
	{"Check, length", "minutes", 1, 0, inTestNamed("TestLength")},
	{"Check, requests", "requests", 30, 0, inTestNamed("TestRequests")},
	{"CriticalUpTo, fixed length", "holders", 2, 0, inTestNamed("TestSemaphore")},
	{"CriticalUpTo, one run", "open sections", 2000, 0, inTestNamed("TestOpenSections", "-rapid.checks=1")},
	{"Space.Step", "clients", 3, 0, inTestNamed("TestSteps")},
	{"calendar", "daily jobs", 2, 0, inTestNamed("TestCalendar")},
	{"sim.Call", "calls", 10, 0, inTestNamed("TestCalls")},
	{"simlock, quick", "servers", 1, 0, inTestNamed("TestSimlock", "-test.short", "-test.skip=TestSimlock/(loss-noticed|exclusion|free-after-faults)")},
	{"lock, one after another", "keys", 2000, 0, onRedis("keys", false)},
	{"lock, all held", "keys", 1000, 0, onRedis("keys", true)},
	{"lock, taking turns", "turns each", 50, 0, onRedis("rivals", false)},
}

// A command is that of a scaleRow.
type command = func(l *lab, size int) (*exec.Cmd, error)

func (l *lab) replayCommand(args ...string) (*exec.Cmd, error) {
	program, err := l.replay()
	return exec.Command(program, args...), err
}

// replayWith returns a command line of replay, in which %d stands for the size.
func replayWith(line string) command {
	return func(l *lab, size int) (*exec.Cmd, error) {
		return l.replayCommand(strings.Fields(fmt.Sprintf(line, size))...)
	}
}

// onScenario returns a command of replay that gets a scenario of the size as its last argument.
func onScenario(generate func(size int) scenario.Scenario, args ...string) command {
	return func(l *lab, size int) (*exec.Cmd, error) {
		file, sc := filepath.Join(l.dir, "scenario.json"), generate(size)
		if err := os.WriteFile(file, sc.AppendJSON(nil), 0o666); err != nil {
			return nil, err
		}
		return l.replayCommand(append(args, file)...)
	}
}

// inTestNamed returns a test of the folder scale.
func inTestNamed(name string, flags ...string) command {
	return func(l *lab, size int) (*exec.Cmd, error) {
		program, err := l.tests()
		return exec.Command(program, append(flags, "-test.run=^"+name+"$", "-rapid.seed=1", fmt.Sprint("-size=", size))...), err
	}
}

const millisecond = clock.Duration(time.Millisecond)

func turnOn(key string) []scenario.Step {
	return []scenario.Step{
		{Do: "acquire", Key: key}, {Do: "hold", Key: key, For: 100 * millisecond}, {Do: "release", Key: key},
	}
}

// turns has two clients that take the lock on five servers n times each.
func turns(n int) scenario.Scenario {
	sc := plain(2, 5)
	sc.Until, sc.Lock.Retry = scenario.MaxSpan/2, scenario.Retry{Min: 50 * millisecond, Max: 250 * millisecond}
	for i := range sc.Clients {
		c := &sc.Clients[i]
		c.Steps, c.Repeat = append(turnOn("k"), scenario.Step{Do: "sleep", For: 200 * millisecond}), n
	}
	return sc
}

// turnsOnKeys has another key in each turn.
func turnsOnKeys(n int) scenario.Scenario {
	sc := turns(1)
	for i := range sc.Clients {
		for key := range n {
			sc.Clients[i].Steps = append(sc.Clients[i].Steps, turnOn(fmt.Sprint("k", key))...)
		}
	}
	return sc
}

// failingTurns has a client whose clock is 3 % slow, and which holds each lease to its deadline.
func failingTurns(n int) scenario.Scenario {
	sc := turns(n)
	slow := &sc.Clients[0]
	slow.Clock.Rate = (-3 * clock.Percent).Rate()
	slow.Steps[1] = scenario.Step{Do: "hold", Key: "k", Percent: 100}
	return sc
}

// manyFaults adds n pauses of servers, which the failure does not need.
func manyFaults(n int) scenario.Scenario {
	sc := failingTurns(n / 10)
	for i := range n {
		pause := scenario.Fault{Kind: "pause", On: sc.Nodes[i%5].Name, At: clock.Duration(i) * 1000 * millisecond, For: 10 * millisecond}
		sc.Faults = append(sc.Faults, pause)
	}
	return sc
}

// withFaults returns a function that repeats a fault n times on one server, while the clients take turns.
func withFaults(f scenario.Fault) func(n int) scenario.Scenario {
	return func(n int) scenario.Scenario {
		sc := turns(n / 50)
		for i := range n {
			f.On, f.At = sc.Nodes[0].Name, clock.Duration(2*i)*millisecond
			sc.Faults = append(sc.Faults, f)
		}
		return sc
	}
}

// restarts has a server crash and lose its keys once a minute, while the clients take turns.
func restarts(n int) scenario.Scenario {
	const minute = 60_000 * millisecond
	sc := turns(6 * n)
	for i := range sc.Clients {
		sc.Clients[i].Steps[3].For = minute / 6
	}
	for i := range n {
		crash := scenario.Fault{Kind: "crash", On: sc.Nodes[i%5].Name, At: clock.Duration(i)*minute + minute/12, For: minute / 60}
		sc.Faults = append(sc.Faults, crash)
	}
	return sc
}

func tuneMeasured(l *lab, n int) (*exec.Cmd, error) {
	var servers []string
	for i := range n {
		servers = append(servers, fmt.Sprintf(`{"name": "db:%d", "rate_ppm": {"value": %[1]d, "low": -50, "high": 50}}`, i))
	}
	file := filepath.Join(l.dir, "clocks.json")
	text := `{"format": "driftlock-clocks-1", "for": "1m", "servers": [` + strings.Join(servers, ",") + "]}"
	if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
		return nil, err
	}
	return l.replayCommand("tune", "--measured", file)
}

func (l *lab) sweepOf(cells int, flags ...string) (*exec.Cmd, error) {
	axes := fmt.Sprintf("factor=0.001..0.1:10,drift=10ppm..10%%:%d", cells/10)
	return l.replayCommand(append([]string{"tune", "--sweep", axes, "--runs", "2"}, flags...)...)
}

func mergeSweep(l *lab, cells int) (*exec.Cmd, error) {
	record := filepath.Join(l.dir, fmt.Sprint(cells, ".jsonl"))
	sweep, err := l.sweepOf(cells, "--records", record)
	if err != nil {
		return nil, err
	}
	if _, err := l.run(sweep, 0); err != nil {
		return nil, err
	}
	return l.replayCommand("merge", record, "--out", "report")
}
