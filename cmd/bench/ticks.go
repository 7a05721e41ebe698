package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"driftlock/internal/testkit"
	"driftlock/redlock"

	"github.com/jonboulle/clockwork"
)

const tick = 200 * time.Millisecond

// A schedule is the argument of a replica.
type schedule struct {
	Servers []string
	Late    time.Duration // by how much its clock is late
}

// watchTicks tries redlock.OncePerTick with five processes, whose clocks are up to 0.9
// ticks apart. They are killed and replaced, and now and then one of the three servers
// hangs. Each replica prints the ticks that it ran.
func watchTicks() error {
	farm, err := start(3)
	if err != nil {
		return err
	}
	defer farm.stop()
	var replicas [5]*exec.Cmd
	var outputs [len(replicas)]bytes.Buffer
	replace := func(i int) error {
		if replicas[i] != nil {
			replicas[i].Process.Kill()
			replicas[i].Wait()
		}
		replicas[i] = again("replica", schedule{farm.addresses(), time.Duration(i) * tick * 9 / 40})
		replicas[i].Stdout = &outputs[i]
		return testkit.StartChild(replicas[i])
	}
	for i := range replicas {
		if err := replace(i); err != nil {
			return err
		}
	}
	killed, end := 0, time.Now().Add(time.Duration(*ticks)*tick)
	for ; time.Now().Before(end); killed++ {
		time.Sleep(tick/2 + rand.N(10*tick))
		switch killed % 20 {
		case 10:
			farm[0].Signal(syscall.SIGSTOP)
		case 12:
			farm[0].Signal(syscall.SIGCONT)
		}
		if err := replace(rand.N(len(replicas))); err != nil {
			return err
		}
	}
	for _, r := range replicas {
		r.Process.Kill()
		r.Wait()
	}
	ran, twice := countRuns(outputs[:])
	fmt.Printf("%d ticks of %v, %d replicas killed: %d ticks ran, %d of them more than once\n", *ticks, tick, killed, ran, twice)
	if twice > 0 {
		return errors.New("some ticks ran more than once")
	}
	return nil
}

// countRuns returns how many ticks ran, and how many of them more than once. Replicas print a line for
// each tick that they run.
func countRuns(outputs []bytes.Buffer) (ran, twice int) {
	runs := map[string]int{}
	for i := range outputs {
		for line := range strings.Lines(outputs[i].String()) {
			runs[line]++
			if runs[line] == 2 {
				twice++
			}
		}
	}
	return len(runs), twice
}

// A lateClock is the wall clock of a replica. It remembers the first reading in a call of
// OncePerTick, which decides which tick it is.
type lateClock struct {
	clockwork.Clock
	late  time.Duration
	first time.Time
}

func (c *lateClock) Now() time.Time {
	now := c.Clock.Now().Add(-c.late)
	if c.first.IsZero() {
		c.first = now
	}
	return now
}

// replicate runs the scheduled job until the process is killed.
func replicate() error {
	var s schedule
	if err := argument(&s); err != nil {
		return err
	}
	var locks []*redlock.Lock
	for _, c := range connect(s.Servers, 0) {
		locks = append(locks, redlock.NewLock(c))
	}
	lock, wall := redlock.NewDistributedLock(locks), &lateClock{Clock: clockwork.NewRealClock(), late: s.Late}
	ctx := clockwork.AddToContext(context.Background(), wall)
	for {
		time.Sleep(wall.Now().Truncate(tick).Add(tick).Sub(wall.Now()))
		wall.first = time.Time{}
		_, err := redlock.OncePerTick(ctx, lock, "report", tick, func(context.Context, redlock.Token) error {
			fmt.Println(wall.first.Round(tick).UnixMilli())
			time.Sleep(tick / 10)
			return nil
		})
		if err != nil {
			log.Print(err)
		}
	}
}
