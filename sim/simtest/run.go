package simtest

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"driftlock/internal/testcmd"
	"driftlock/sim"
	"driftlock/sim/explain"
	"driftlock/sim/scenario"

	"pgregory.net/rapid"
)

// Run runs one scenario inside a rapid.Check of your own, with w as the code of every client. If w is nil, the
// clients do the steps of the scenario. T is the test that was given to rapid.Check:
//
//	rapid.Check(t, func(rt *rapid.T) {
//		sc := simtest.Scenarios(sim.Tame().ForWorkload().TTL(5*time.Second)).Draw(rt, "scenario")
//		orders := rapid.IntRange(1, 20).Draw(rt, "orders")
//		simtest.Run(t, rt, sc, func(p *sim.Process) { ship(p, orders) })
//	})
//
// It judges the run as [Check] does, and returns the verdict if it passes. Unlike Check, it takes the scenario as it
// is, also with faults that no lock withstands. After a failure rapid shrinks all that was drawn. Run then shrinks
// the scenario further, and reports once: the cause, the saved scenario and the picture. The inputs of w are in
// rapid's fail file, which the printed command uses too.
//
// Run may call w for more than one run. So draw the inputs before, and keep state in p.Shared. When t ends, Run logs
// what all cases covered, or fails t if they showed nothing.
func Run(t *testing.T, rt *rapid.T, sc sim.Scenario, w sim.Workload, opts ...sim.Option) sim.Verdict {
	t.Helper()
	if rt.Name() != t.Name() {
		rt.Fatalf("simtest.Run needs the *testing.T of %s, not that of %s: call rapid.Check inside t.Run",
			rt.Name(), t.Name())
	}
	file := chosenFile()
	if file != "" {
		sc = loadChosen(t, file)
	}
	if err := sc.Check(); err != nil {
		rt.Fatalf("the scenario is not valid:\n%v", err)
	}
	p := propertyOf(t)
	// When rapid has shrunk a failure, it fails t, and then runs the property once more to show its log.
	final := t.Failed() && rt.Output() != io.Discard

	if err := os.WriteFile(p.inFlight, sc.AppendJSON(nil), 0o666); err != nil {
		t.Fatal(err)
	}
	x := newTrials(t, w, opts)
	defer x.close()
	sc, f := x.judge(sc)
	switch {
	case f == nil && final:
		p.saveIfUnreported(rt, x, sc)
	case f == nil:
		p.coverage.add(x)
		if file != "" && p.coverage.passed == 1 {
			t.Log(x.passedText(file))
		}
	case sc.Source == drawnSource && f.unfit(&sc):
		p.coverage.unfit++
		rt.Skip("the scenario was drawn for another TTL than the code's")
	case f.skipsCase():
		panic(f.panicked.Value)
	case len(f.unsimulated) > 0:
		t.Fatal(f.report("in a case of rapid", nil))
	case f.exited || f.marked: // t has failed, so rapid could not go on
		t.Fatal(f.report("in a case of rapid", nil) + x.save(sc, f, nil, byRapid) +
			"Call p.Fatalf instead, so that rapid can shrink the case and save its inputs.")
	case final:
		p.reported = true
		rt.Fatal(p.report(x, rt, sc, f, file))
	default:
		p.bound = p.bound.Including(&sc)
		p.last, p.lastWork = sc, w
		rt.Fatal(f.kind())
	}
	return x.verdict
}

// byRapid says how to repeat a failure of which no file is saved.
const byRapid = "with the -rapid.seed that rapid names above"

// A property is what the calls of Run in one test share.
type property struct {
	coverage coverage
	bound    scenario.ClockBound // of the cases that have failed, so that advice does not shrink with them
	reported bool
	inFlight string // the file with the scenario that is running, which only a crash leaves behind

	last     sim.Scenario // of the case that failed last while rapid did not log
	lastWork sim.Workload
}

// properties has the property of each *testing.T that is running.
var properties sync.Map

func propertyOf(t *testing.T) *property {
	t.Helper()
	stored, known := properties.LoadOrStore(t, new(property))
	p := stored.(*property)
	if !known {
		p.inFlight = filepath.Join(t.TempDir(), "scenario.json")
		again := testcmd.Only(p.inFlight) // rapid does not tell a seed that it has chosen
		if seed := flagOf[uint64]("seed"); seed != 0 {
			again = fmt.Sprintf("-rapid.seed=%d", seed)
		}
		announce(t, "if the test binary crashes, rerun with "+again)
		t.Cleanup(func() {
			t.Helper()
			properties.Delete(t)
			p.conclude(t)
		})
	}
	return p
}

// conclude says what the cases of a test have shown.
func (p *property) conclude(t *testing.T) {
	t.Helper()
	if t.Failed() || t.Skipped() || chosenFile() != "" {
		return
	}
	const source = "drawn by rapid"
	count, explicit := explicitCount()
	deadline, limited := t.Deadline()
	outOfTime := limited && time.Until(deadline) < reserve // rapid then stops early, and passes
	if explicit && outOfTime && p.coverage.passed < count {
		t.Error(cutShort(p.coverage.passed, count))
	} else if err := p.coverage.showedNothing(source); err != nil {
		t.Error(err)
	} else {
		p.coverage.log(t, source)
	}
}

// report returns the report of the case that rapid has shrunk. File is the scenario file that the user chose, if any.
func (p *property) report(x *trials, rt *rapid.T, sc sim.Scenario, f *failure, file string) string {
	if rt.Failed() && p.lastWork != nil && reflect.DeepEqual(p.last, sc) {
		// The code calls rt.Fatalf, so each experiment would add a line to the log. The same case has run silently.
		x = newTrials(x.t, p.lastWork, x.opts)
		defer x.close()
	}
	if file != "" {
		return x.failedText(sc, f, file)
	}
	sc.ClockBound.DriftPPM = max(sc.ClockBound.DriftPPM, p.bound.DriftPPM)
	sc.ClockBound.Jump = max(sc.ClockBound.Jump, p.bound.Jump)
	shrink := func(sc sim.Scenario, f *failure) (sim.Scenario, *explain.Explanation) {
		ctx, cancel := context.WithTimeout(context.Background(), shrinkTime(x.t))
		defer cancel()
		nodes, clients := len(sc.Nodes), len(sc.Clients) // only the generator knows how few it allows
		return x.shrinkAndExplain(ctx, sim.Space{}.Nodes(nodes, nodes).Clients(clients, clients), sc, f)
	}
	return x.diagnose(sc, f, "in the shrunk case", byRapid, shrink)
}

// saveIfUnreported saves and draws a run that has passed, if the property fails by a check of its own.
func (p *property) saveIfUnreported(rt *rapid.T, x *trials, sc sim.Scenario) {
	x.t.Helper()
	run := &failure{history: x.runner.History(), verdict: x.verdict}
	rt.Cleanup(func() {
		x.t.Helper()
		if p.reported {
			return
		}
		p.reported = true
		if file := chosenFile(); file != "" {
			rt.Log(steps(run.history, run.verdict) + run.footer(x.t.Name(), file, nil))
			return
		}
		rt.Log("the property failed by a check of its own, which would be explained if it called p.Fatalf\n\n" +
			x.save(sc, run, nil, byRapid))
	})
}

// skipsCase reports whether the code has called Skip on a *rapid.T, which panics with a private type.
func (f *failure) skipsCase() bool {
	return f.panicked != nil && fmt.Sprintf("%T", f.panicked.Value) == "rapid.invalidData"
}
