package scheduler

import (
	"fmt"
	old "math/rand"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testkit/machines"
)

// inProgram runs code on a machine that has a program with that number, or none.
func inProgram(t *testing.T, program int, seed uint64, code func()) {
	t.Helper()
	c := computer{seed: seed, percent: 50, program: program}
	if err := c.run(t, code); err != nil || c.panics != nil {
		t.Fatal(err, c.panics)
	}
}

// overtaken returns in how many of 40 runs a goroutine comes between another's check and its call of lock.
func overtaken(t *testing.T, program int, lock func()) (runs int) {
	for seed := range uint64(40) {
		inProgram(t, program, seed, func() {
			var other sync.WaitGroup
			ran := make(chan int, 1)
			other.Go(func() { ran <- 1 })
			lock()
			runs += len(ran)
			other.Wait()
		})
	}
	return runs
}

func TestSwitchAtMutex(t *testing.T) {
	var mu, outer sync.Mutex
	var rw sync.RWMutex
	for name, lock := range map[string]func(){
		"Lock":         func() { mu.Lock(); defer mu.Unlock() },
		"RWMutex.Lock": func() { rw.Lock(); defer rw.Unlock() },
		"RLock":        func() { rw.RLock(); defer rw.RUnlock() },
	} {
		if n := overtaken(t, 1, lock); n < 10 || n > 30 {
			t.Errorf("%s: a switch in %d of 40 runs", name, n)
		}
		equal(t, name+" without a program", overtaken(t, 0, lock), 0)
		equal(t, name+" with a mutex", overtaken(t, 1, func() { outer.TryLock(); lock(); outer.Unlock() }), 0)
		equal(t, name+" in a sync.Once", overtaken(t, 1, func() { new(sync.Once).Do(lock) }), 0)
	}
}

func TestManySwitchesAreNoStandstill(t *testing.T) {
	inProgram(t, 1, 1, func() {
		var mu sync.Mutex
		var both sync.WaitGroup
		sum := 0
		for range 2 {
			both.Go(func() {
				for range maxSteps * 6 / 10 {
					mu.Lock()
					sum++
					mu.Unlock()
				}
			})
		}
		both.Wait()
	})
}

func TestTimesOfTwoPrograms(t *testing.T) {
	machines.Need(t)
	defer func(local *time.Location) { time.Local = local }(time.Local)
	time.Local = time.FixedZone("mine", 3600)
	inProgram(t, 1, 1, func() {
		now := time.Now() // its wall clock is an hour ahead
		equal(t, "location", now.Location(), time.Local)
		equal(t, "text", now.Format("15:04 MST"), "02:00 mine")
		equal(t, "without the reading", now.Round(0), time.Unix(now.Unix(), 0))

		// By its monotonic reading, each of these is an hour or so after now.
		date := now.Round(0)
		earlier, same := WithMonotonic(date.Add(-time.Minute), 2), WithMonotonic(date, 2)
		equal(t, "After", earlier.After(now), false)
		equal(t, "Before", earlier.Before(now), true)
		equal(t, "Compare", earlier.Compare(now), -1)
		equal(t, "Equal", same.Equal(now), true)
		equal(t, "Sub", earlier.Sub(now), -time.Minute)
		equal(t, "Sub, a century on", earlier.Add(1e6*time.Hour).Sub(now), 1e6*time.Hour-time.Minute)
		equal(t, "two readings", same, WithMonotonic(date, 2))
		equal(t, "in one program", WithMonotonic(date, 1).Sub(now), time.Hour)
		equal(t, "with a reading of its own", WithMonotonic(now, 1).Sub(now), 0)
	})
}

// A stepping clock jumps an hour ahead after a second.
type stepping struct{}

func (stepping) At(now int64) int64 { return now + min(now/1e9, 1)*int64(time.Hour) }

func (stepping) Reach(from, reading int64) int64 { return max(from, min(reading, 1e9)) }

func TestTrueTimeOfAnotherProgramsTime(t *testing.T) {
	inProgram(t, 1, 1, func() {
		Current().scheduler.Acquire()
		Current().Wall = stepping{}
		deadline := time.Now().Add(time.Minute)
		own, _ := TrueTime(deadline)
		equal(t, "its own", time.Duration(own), 2*time.Minute)
		foreign, _ := TrueTime(WithMonotonic(deadline, 2))
		equal(t, "another's", time.Duration(foreign), time.Second)
	})
}

// A generator is a kind of generator, with a way to use it and ways to seed it.
type generator struct {
	draw  func() string
	seeds []func()
}

func generators() map[string]generator {
	read := func(read func([]byte) (int, error)) func() string {
		return func() string {
			b := make([]byte, 3)
			read(b)
			return fmt.Sprint(b)
		}
	}
	number := func(next func() uint64) func() string { return func() string { return fmt.Sprint(next()) } }
	source, reader := old.NewSource(1).(old.Source64), old.New(old.NewSource(1))
	pcg, chacha, stream := rand.NewPCG(1, 2), rand.NewChaCha8([32]byte{}), rand.NewChaCha8([32]byte{})
	pcgState, _ := pcg.MarshalBinary()
	chachaState, _ := chacha.MarshalBinary()
	return map[string]generator{
		"Source":    {number(source.Uint64), []func(){func() { source.Seed(1) }}},
		"Rand.Read": {read(reader.Read), []func(){func() { reader.Seed(1) }}},
		"PCG":       {number(pcg.Uint64), []func(){func() { pcg.Seed(1, 2) }, func() { pcg.UnmarshalBinary(pcgState) }}},
		"ChaCha8": {number(chacha.Uint64), []func(){
			func() { chacha.Seed([32]byte{}) }, func() { chacha.UnmarshalBinary(chachaState) },
		}},
		"ChaCha8.Read": {read(stream.Read), nil},
	}
}

func TestInheritedGenerators(t *testing.T) {
	for name, g := range generators() {
		drawn := func(program int, seed uint64, draw func() string) (text string) {
			inProgram(t, program, seed, func() { text = draw() })
			return text
		}
		first := generators()[name].draw()
		equal(t, name+" without a program", drawn(0, 1, g.draw), first)
		equal(t, name+" in two runs", drawn(1, 1, g.draw), drawn(1, 1, g.draw))
		equal(t, name+" depends on the seed", drawn(1, 1, g.draw) != drawn(1, 2, g.draw), true)
		equal(t, name+" made in the run", drawn(1, 1, func() string { return generators()[name].draw() }), first)
		for _, seed := range g.seeds {
			equal(t, name+" seeded in the run", drawn(1, 1, func() string { seed(); return g.draw() }), first)
			equal(t, name+" seeded in an earlier run", drawn(1, 1, g.draw), drawn(1, 1, g.draw))
		}
	}
}
