package scheduler

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/testkit/machines"
)

// These tests import little, because package overlay builds them with a runtime in which each edit can
// be switched off, to see them fail.

// A linear clock counts percent seconds in 100 true ones.
type linear struct{ offset, percent int64 }

func (c linear) At(now int64) int64 { return c.offset + now*c.percent/100 }

func (c linear) Reach(from, reading int64) int64 {
	if reading > Never/200 {
		return Never
	}
	return max(from, ((reading-c.offset)*100+c.percent-1)/c.percent)
}

// A computer is a machine with its only process. Its wall clock is an hour ahead.
type computer struct {
	sparesTest bool
	fails      int
	seed       uint64
	percent    int64
	program    int
	panics     []any
	logged     []string
	paths      []string

	variables Variables

	discards bool // the goroutines that are left at the end

	dial   func() net.Conn // nil: dials hang
	timers []func() bool   // whether each long one is pending
	calls  []string        // of the hooks for sockets, HTTP and signals
}

var errSimulated = errors.New("simulated")

func (c *computer) Dial(ctx context.Context, _ *net.Dialer, _, _ string) (net.Conn, error) {
	if c.dial != nil {
		return c.dial(), nil
	}
	<-ctx.Done()
	return nil, errSimulated
}

func (c *computer) SetsLongTimer(_ int64, t interface{ IsPending() bool }) {
	c.timers = append(c.timers, t.IsPending)
}

func (*computer) Lookup(string) (net.IP, error) { return nil, errSimulated }

func (c *computer) Panicked(value any) {
	Current().scheduler.Acquire()
	c.panics = append(c.panics, value)
}

func (c *computer) Logged(text string) { c.logged = append(c.logged, text) }

func (c *computer) FailsTest() bool {
	c.fails++
	return c.sparesTest
}

func (c *computer) Exits() { fmt.Printf("exits after %q", c.logged) }

// run runs code until nothing is left to do.
func (c *computer) run(t *testing.T, code func()) (err error) {
	machines.Need(t)
	defer func() {
		if v := recover(); v != nil && err == nil {
			err = fmt.Errorf("%v", v)
		}
	}()
	synctest.Test(t, func(*testing.T) {
		s := New(c.seed)
		mono, wall := linear{0, c.percent}, linear{int64(time.Hour), c.percent}
		always := func(now int64) int64 { return now }
		s.Add(Config{
			Name: "c1", Seed: c.seed, Wall: wall, Mono: mono, Boot: mono, NextRun: always, Program: c.program, LongTimer: time.Hour,
		}).Go(c, code)
		runToEnd(s)
		err = s.Err()
		if c.discards {
			s.Discard()
		}
	})
	return err
}

func runToEnd(s *Scheduler) {
	for {
		for s.Step() || s.FireTimers() {
		}
		if s.Next() == Never {
			return
		}
		s.Advance(s.Next())
	}
}

// simulate runs code on a machine whose clocks are at half speed.
func simulate(t *testing.T, seed uint64, code func()) {
	t.Helper()
	c := computer{seed: seed, percent: 50}
	if err := c.run(t, code); err != nil || c.panics != nil {
		t.Fatal(err, c.panics)
	}
}

func wantError(t *testing.T, kind error, text string, code func()) {
	t.Helper()
	c := computer{percent: 100}
	if err := c.run(t, code); !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %q with %q", err, kind, text)
	}
}

func trueNow() time.Duration { return time.Duration(Current().scheduler.Now()) }

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
