package bubble_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"driftlock/clock"
	"driftlock/internal/testkit/child"
	"driftlock/sim"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/driver/runner"
	"driftlock/sim/internal/goruntime/racedetector"
	"driftlock/sim/scenario"
	"driftlock/sim/simtest"
)

func needRaceDetector(t *testing.T) {
	if !racedetector.Enabled {
		t.Skip("it needs -race")
	}
}

// betweenSleepAndWait makes a call where the race detector sees no order with the simulator, neither before nor after it.
func betweenSleepAndWait(call func()) {
	var helper sync.WaitGroup
	helper.Go(func() { time.Sleep(2 * time.Second) })
	time.Sleep(time.Second)
	call()
	helper.Wait()
}

// busyScenario changes the world in each of the first seconds: c2 starts again, and the section "noise" of c1 is paused.
// Each kind of call of c1 also gets an aimed fault, unless that is "".
func busyScenario(aimed scenario.AimedKind) scenario.Scenario {
	const second, brief = clock.Duration(time.Second), clock.Duration(time.Millisecond)
	sc := scenario.Plain(2, 3)
	sc.Service = &scenario.Service{Recovery: 30 * second, Shutdown: second}
	sc.Resources = []scenario.ResourceConfig{{Name: "remote"}}
	for at := second / 2; at < 4*second; at += second {
		sc.Faults = append(sc.Faults, scenario.Fault{Kind: fault.Crash, On: "c2", At: at, For: brief})
		if aimed != "" {
			sc.Aimed = append(sc.Aimed, scenario.Aimed{
				Kind: fault.PauseBefore, On: "c1", Call: scenario.CallSection, Key: "noise", From: at, For: brief,
			})
		}
	}
	for _, call := range []string{"", scenario.CallExtend, scenario.CallRelease, scenario.CallWrite, scenario.CallSection} {
		if aimed != "" {
			sc.Aimed = append(sc.Aimed, scenario.Aimed{Kind: aimed, On: "c1", Call: call, From: second, For: brief})
		}
	}
	return sc
}

// besideNoise returns a workload for busyScenario. Two goroutines of c1 make the call, at different times.
func besideNoise(prepare preparedCall, made *atomic.Int64) sim.Workload {
	return func(p *sim.Process) {
		if p.Client() != "c1" {
			return
		}
		var all sync.WaitGroup
		for _, start := range []time.Duration{0, 1200 * time.Millisecond} {
			all.Go(func() {
				time.Sleep(start)
				betweenSleepAndWait(prepare(p))
				made.Add(1)
			})
		}
		all.Go(func() {
			time.Sleep(600 * time.Millisecond)
			for range 4 {
				p.Critical("noise")()
				time.Sleep(time.Second)
			}
		})
		all.Wait()
	}
}

// TestNoFalseRace: the race detector fails a subtest whose call breaks a rule of package racedetector.
func TestNoFalseRace(t *testing.T) {
	needRaceDetector(t)
	calls := maps.Clone(workloadCalls)
	if simtest.OnMachines() {
		maps.Copy(calls, machineCalls)
	}
	for _, name := range slices.Sorted(maps.Keys(calls)) {
		t.Run(name, func(t *testing.T) {
			for _, aimed := range []scenario.AimedKind{"", fault.PauseBefore, fault.PauseAfterReply, fault.CrashAfter} {
				var made atomic.Int64
				h, err := runner.Run(busyScenario(aimed), simtest.InBubble(t), sim.Do(besideNoise(calls[name], &made)))
				if err != nil {
					t.Fatal(aimed, err)
				}
				if made.Load() < 2 || (aimed != "" && len(h.Injections) < 3) {
					t.Errorf("%q: only %d calls and %d aimed faults", aimed, made.Load(), len(h.Injections))
				}
			}
		})
	}
}

func TestNoFalseRaceInFailure(t *testing.T) {
	needRaceDetector(t)
	for name, prepare := range failingCalls {
		t.Run(name, func(t *testing.T) {
			defer func() { child.Match(t, fmt.Sprint(recover()), name) }()
			runner.Run(busyScenario(fault.PauseBefore), simtest.InBubble(t), sim.Do(besideNoise(prepare, new(atomic.Int64))))
		})
	}
}

func TestEachMethodIsTriedForFalseRaces(t *testing.T) {
	for _, receiver := range []reflect.Type{reflect.TypeFor[*sim.Process](), reflect.TypeFor[*sim.Mailbox[int]]()} {
		for method := range receiver.Methods() {
			if workloadCalls[method.Name] == nil && failingCalls[method.Name] == nil {
				t.Errorf("add %s of %v to workloadCalls", method.Name, receiver)
			}
		}
	}
}

// TestTrueRaceIsReported: a call that takes no turn must not order its callers.
func TestTrueRaceIsReported(t *testing.T) {
	needRaceDetector(t)
	gap := time.Second
	if simtest.OnMachines() { // there a reading of the clock comes after all earlier instants
		gap = 0
	}
	racy := func(p *sim.Process) {
		var count int
		var all sync.WaitGroup
		for i := range 2 {
			all.Go(func() {
				time.Sleep(time.Second + time.Duration(i)*gap)
				p.Clock().Now()
				p.WallClock().Now()
				p.Transport()
				p.Scenario()
				p.Drops("k")
				count++
				time.Sleep(2 * time.Second)
			})
		}
		all.Wait()
	}
	child.Fails(t, func() { simtest.Check(t, sim.Service(), racy) },
		`DATA RACE \w+ at \S+ by goroutine \d+: \S+TestTrueRaceIsReported`, "has reported a data race", "!pass p", "!t.Errorf")
}
