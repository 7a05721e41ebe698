package scheduler

import (
	"database/sql"
	"database/sql/driver"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"driftlock/internal/runtimehook"
	"driftlock/internal/testkit/machines"
)

func (c *computer) Variables() Variables { return c.variables }
func (c *computer) OwnsVariables() bool  { return c.variables != nil }

func (c *computer) Prints(text string) bool {
	if c.OwnsVariables() {
		c.logged = append(c.logged, text)
	}
	return c.OwnsVariables()
}

func (c *computer) Environment() runtimehook.Environment {
	if !c.OwnsVariables() {
		return nil
	}
	return mockEnvironment{c}
}

// A mockEnvironment notes its changes, and has each key as its own value.
type mockEnvironment struct{ c *computer }

func (mockEnvironment) Lookup(key string) (string, bool) { return key, true }
func (e mockEnvironment) Set(key, value string)          { e.c.note("set %s=%s", key, value) }
func (e mockEnvironment) Unset(key string)               { e.c.note("unset %s", key) }
func (e mockEnvironment) Clear()                         { e.c.note("clear") }
func (mockEnvironment) List() []string                   { return []string{"ALL=1"} }

// These are each program's own.
var (
	ownGreeting = "hello"
	ownCount    int
	ownMutex    sync.Mutex
	ownGroup    sync.WaitGroup
)

// runPrograms runs code as two programs, and returns them.
func runPrograms(t *testing.T, code func(n int)) (programs [2]*computer) {
	machines.Need(t)
	synctest.Test(t, func(t *testing.T) {
		s, exact := New(1), linear{0, 100}
		s.SetVariables([]any{&ownGreeting, &flag.CommandLine, &ownCount, &ownMutex, &ownGroup}, 2)
		defer s.SetVariables(nil, 0)
		for n := range programs {
			programs[n] = &computer{variables: s.NewVariables()}
			config := Config{Name: fmt.Sprint("c", n+1), Wall: exact, Mono: exact, Boot: exact, NextRun: func(now int64) int64 { return now }}
			s.Add(config).Go(programs[n], func() { code(n) })
		}
		runToEnd(s)
		if s.Err() != nil || programs[0].panics != nil || programs[1].panics != nil {
			t.Error(s.Err(), programs[0].panics, programs[1].panics)
		}
	})
	return programs
}

func TestOwnVariables(t *testing.T) {
	ownCount = 7
	var seen [2]string
	runPrograms(t, func(n int) {
		ownMutex.Lock()
		defer ownMutex.Unlock()
		ownCount += n + 1
		ownGreeting += fmt.Sprint(" c", n+1)
		time.Sleep(time.Second)
		seen[n] = fmt.Sprint(ownGreeting, " ", ownCount, " ", trueNow())
	})
	equal(t, "the programs", seen, [2]string{"hello c1 1 1s", "hello c2 2 1s"})
	equal(t, "the test", fmt.Sprint(ownGreeting, ownCount), "hello7")
}

// The second to wait is the first to be done.
func TestOwnWaitGroup(t *testing.T) {
	var done [2]time.Duration
	runPrograms(t, func(n int) {
		time.Sleep(time.Duration(n) * time.Second)
		ownGroup.Go(func() { time.Sleep(time.Duration(9-5*n) * time.Second) })
		ownGroup.Wait()
		done[n] = trueNow()
	})
	equal(t, "the ends of the waits", done, [2]time.Duration{9 * time.Second, 5 * time.Second})
}

func TestOwnEnvironment(t *testing.T) {
	programs := runPrograms(t, func(int) {
		value, _ := os.LookupEnv("B")
		equal(t, "the values", fmt.Sprint(os.Getenv("A"), value, os.Environ()), "AB[ALL=1]")
		equal(t, "a key with = is refused", os.Setenv("C=", "1") != nil, true)
		os.Setenv("C", "1")
		os.Unsetenv("D")
		os.Clearenv()
	})
	equal(t, "the changes", strings.Join(programs[0].calls, ", "), "set C=1, unset D, clear")
}

func TestOwnFlags(t *testing.T) {
	short, verbose := testing.Short(), testing.Verbose()
	runPrograms(t, func(int) {
		flag.CommandLine = flag.NewFlagSet("", flag.PanicOnError)
		equal(t, "the test's flags", [2]bool{testing.Short(), testing.Verbose()}, [2]bool{short, verbose})
	})
}

func TestOwnOutput(t *testing.T) {
	programs := runPrograms(t, func(n int) {
		fmt.Print("out ", n)
		fmt.Fprint(os.Stderr, "err")
	})
	equal(t, "the output", strings.Join(programs[1].logged, ", "), "out 1, err")
}

type numberedDriver int

func (numberedDriver) Open(string) (driver.Conn, error) { return nil, errSimulated }

func init() {
	sql.Register("shared", numberedDriver(-1))
	sql.Register("again", numberedDriver(-1))
}

func TestOwnDrivers(t *testing.T) {
	runPrograms(t, func(n int) {
		sql.Register("again", numberedDriver(n))
		sql.Register("new", numberedDriver(n))
		time.Sleep(time.Second)
		equal(t, "the names", fmt.Sprint(sql.Drivers()), "[again new shared]")
		for name, want := range map[string]numberedDriver{"again": numberedDriver(n), "shared": -1} {
			db, err := sql.Open(name, "")
			equal(t, name, err == nil && db.Driver() == want, true)
			db.Close()
		}
	})
	equal(t, "the test has a program's driver", slices.Contains(sql.Drivers(), "new"), false)
}
