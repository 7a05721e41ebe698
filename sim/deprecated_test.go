//lint:file-ignore SA1019 This file tests the deprecated names of sim and of the packages below it.

package sim_test

import (
	"errors"
	"fmt"
	"math"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"driftlock/redlock"
	"driftlock/sim"
	"driftlock/sim/internal/run/queue"
	"driftlock/sim/internal/service/bubble"
	"driftlock/sim/network"
	"driftlock/sim/node"
	"driftlock/sim/scenario"
)

var _ bubble.Protocol = sim.Protocol(nil)

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestSimDoesNotImportTesting(t *testing.T) {
	imports := strings.Fields(string(orPanic(exec.Command("go", "list", "-deps", ".").Output())))
	wantEqual(t, slices.Contains(imports, "testing"), false)
}

func TestDeprecatedParsers(t *testing.T) {
	sc := scenario.Plain(2, 3)
	text := string(sc.AppendJSON(nil))
	wantEqual(t, orPanic(sim.Parse("x", []byte(text))), sc)
	wantEqual(t, orPanic(sim.ParseFrom("x", strings.NewReader(text))), sc)
	_, err := sim.ParseFrom("x", strings.NewReader(text+strings.Repeat(" ", 8<<20)))
	wantEqual(t, fmt.Sprint(err), "x: too large: the limit is 8 MiB")

	wantEqual(t, orPanic(sim.ParseFactor("0.0100000001")).String(), "0.010000001")
	_, err = sim.ParseFactor("1")
	wantEqual(t, err != nil, true)
}

type lowestChoice struct{}

func (lowestChoice) Int(_ string, low, _ int64) int64 { return low }

func TestDeprecatedSpaces(t *testing.T) {
	wantEqual(t, len(sim.Draw(sim.Faulty().Nodes(4, 7), lowestChoice{}).Nodes), 4)
	first := sim.Spaces()[0]
	wantEqual(t, orPanic(sim.FindSpace("drift")).String(), first.Name()+": "+first.About())
	for _, class := range strings.Fields(`pause suspend crash aof snapshot quarantine failover evict flush step rate
		freeze death partition slow message fence alias`) {
		wantEqual(t, sim.FaultsOf(class).Check(), nil)
	}
	crashes := func(f sim.Fault) bool { return f.Kind == "crash" }
	wantEqual(t, slices.ContainsFunc(sim.Generate(sim.FaultsOf("aof"), 1).Faults, crashes), true)
	wantEqual(t, strings.Contains(fmt.Sprint(sim.FaultsOf("crsh").Check()), `did you mean "crash"`), true)
}

func TestDeprecatedHistories(t *testing.T) {
	logging := func(text string) *sim.History {
		return orPanic(sim.Run(scenario.Plain(1, 1), sim.Do(func(p *sim.Process) { p.Logf("%s", text) })))
	}
	a, logged := logging("a"), 0
	for step, e := range a.Events() {
		wantEqual(t, e, a.Event(step))
		if e.Kind == sim.Noted {
			logged = step
			break
		}
	}
	wantEqual(t, fmt.Sprint(sim.FirstDifference(a, logging("a"))), "0 true")
	wantEqual(t, fmt.Sprint(sim.FirstDifference(a, logging("b"))), fmt.Sprint(logged, false))
}

func TestDeprecatedOptions(t *testing.T) {
	var told string
	defer func() {
		if recover() == nil || !strings.Contains(told, "boom") {
			t.Errorf("OnPanic was told %q", told)
		}
	}()
	sim.Run(scenario.Plain(1, 1), sim.Options(
		sim.Do(func(*sim.Process) { panic("boom") }),
		nil,
		sim.OnPanic(func(p sim.Panic) { told = fmt.Sprint(p) }),
	))
}

func TestDeprecatedShrink(t *testing.T) {
	sc := orPanic(sim.Load("internal/base/catalog/chrony-slew.json"))
	small, runs, err := sim.Shrink(t.Context(), sc, sim.I2)
	if err != nil || runs < 2 || len(small.Nodes) != 1 || len(small.Clients) != 1 {
		t.Errorf("%s after %d runs: %v", small.Size(), runs, err)
	}
	wantEqual(t, orPanic(sim.Test(small)).Broken(), []sim.Invariant{sim.I2})
}

func TestDeprecatedSmallNames(t *testing.T) {
	wantEqual(t, sim.I1.Word()+" "+sim.I7.Word()+" "+scenario.RanTwice.Word(), "mutex tidy ran-twice")
	wantEqual(t, node.Word(node.OpSetForGood)+", "+node.Word(redlock.OpRelease), "set for good, release")
	wantEqual(t, network.Sorted(map[string]network.Path{"c1>A": {}, "A>c1": {}}), []string{"A>c1", "c1>A"})
	wantEqual(t, errors.Is(bubble.ErrLeft, sim.ErrLeft), true)

	var q queue.Queue
	wantEqual(t, q.Next(), math.MaxInt64)
	q.Push(5, 0, 0, 0, 0, 0)
	q.Push(7, 0, 0, 0, 0, 0)
	wantEqual(t, q.Next(), 5)
}
