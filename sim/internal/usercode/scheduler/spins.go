package scheduler

import (
	"fmt"
	"runtime"
	"time"

	"driftlock/sim/internal/goruntime/callsite"
)

// This file deals with goroutines that wait for something without blocking.

// maxPolls is how often a goroutine may use a channel, a mutex, a context or the clock without blocking, before time
// has to pass.
const maxPolls = 5_000_000

// maxSpin is for how long a goroutine may poll the clock.
const maxSpin = 5 * time.Second

// Polls is called now and then while a goroutine polls. It stands in for preemption.
//
// Code takes no time, so a loop that waits for the clock would never end. After maxPolls it is known to be one, and
// time passes. Further loops of that run need not count that far again.
func (sys *system) Polls(inARow int, holdsMutex, readsClock bool) (spins bool) {
	m, s := sys.machine, sys.machine.scheduler
	if s.visiting.Load() {
		return false
	}
	s.Acquire()
	isEndless := inARow >= maxPolls
	if !isEndless && inARow >= maxPolls/knownSooner && s.endless != "" {
		isEndless = s.endless == spinningLines() // an earlier run has already counted to the limit in that loop
	}
	if m.unjudged.Load() && !holdsMutex {
		runtime.Goexit()
	}
	waitsForClock := readsClock && (isEndless || s.spins != nil || s.isInKnownSpin())
	switch {
	case waitsForClock && (!holdsMutex || !callsite.CalledByDriftlock()):
		s.noteSpin(m, inARow)
		sys.spin(inARow)
		return true
	case isEndless:
		sys.stop(ErrStandstill, fmt.Sprintf("%s polled %d times without blocking; let the loop sleep", m.Name, maxPolls))
	case !holdsMutex: // the goroutine that drives the scheduler may need it
		s.yieldInLoop()
	}
	return false
}

// ExpectSpin names the lines of a loop that is known to wait for the clock, or "".
func (s *Scheduler) ExpectSpin(lines string) { s.knownSpin = lines }

// knownSooner is how many times sooner a loop counts as endless if it is known to be.
const knownSooner = 100

// ExpectEndless names the lines of a loop at which an earlier run has failed, or "".
func (s *Scheduler) ExpectEndless(lines string) { s.endless = lines }

// skipKnownSteps takes the count of steps close to its limit, if a goroutine of a known loop is among the next few to run.
func (s *Scheduler) skipKnownSteps(g goroutine) {
	const looks = 8 // each takes a dump of all stacks
	if from := maxSteps / knownSooner; s.endless == "" || s.steps < from || s.steps >= from+looks {
		return
	}
	if callsite.InnermostLines(callsite.Parse(stacks(g.id))) == s.endless {
		s.steps = maxSteps - sampledSteps - 1
	}
}

func (s *Scheduler) isInKnownSpin() bool {
	return s.knownSpin != "" && s.knownSpin == spinningLines()
}

func spinningLines() string { return callsite.InnermostLines(callsite.Here().Frames()) }

// A spin is a loop that polls the clock.
type spin struct {
	polls  int
	lasted time.Duration
}

// spin lets some time pass, so little that the loop ends at most an eighth or a millisecond too late.
func (sys *system) spin(polls int) {
	s, id := sys.machine.scheduler, callsite.Goroutine()
	if s.spins == nil {
		s.spins = map[string]spin{}
	}
	loop := s.spins[id]
	if polls <= loop.polls { // it has blocked since, so this is another one
		loop.lasted = 0
	}
	if loop.lasted > maxSpin {
		sys.stop(ErrSpin, fmt.Sprintf("%s polled its clock for %v without blocking", sys.machine.Name, maxSpin))
	}
	step := min(max(10*time.Microsecond, loop.lasted/8), time.Millisecond)
	s.spins[id] = spin{polls, loop.lasted + step}
	time.Sleep(step)
}

// freeYields is how many calls of runtime.Gosched in a row take no time.
const freeYields = 1000

// Gosched lets others run. A goroutine that goes on spinning may be waiting for a timer or a reply, so
// its nth call takes n ns: a spin of one second needs 45,000 calls, and one of a minute 350,000.
func (sys *system) Gosched(inARow int) {
	if inARow <= freeYields {
		sys.machine.scheduler.yieldInLoop()
		return
	}
	time.Sleep(time.Duration(inARow))
}
