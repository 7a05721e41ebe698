package check_test

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"

	"driftlock/internal/testkit/machines"
	"driftlock/sim"
	"driftlock/sim/internal/advise"
	"driftlock/sim/internal/base/fault"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/generate/space"
	"driftlock/sim/internal/goruntime/debugger"
	"driftlock/sim/internal/judge"
	"driftlock/sim/internal/report"
	"driftlock/sim/internal/run/world"
	"driftlock/sim/internal/search"
	"driftlock/sim/scenario"
	"driftlock/sim/simredis"
	"driftlock/sim/simtest"
	"driftlock/testdata/racy"
)

// impatient fails if the write of a key takes more than a second.
func impatient(key string) sim.Workload {
	return first(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for range 20 {
			rdb.Get(p.Context(), "prices")
			began := p.Clock().Now()
			rdb.Set(p.Context(), key, 1, 0)
			if p.Clock().Since(began) > time.Second {
				p.Fatalf("too slow")
			}
		}
	})
}

func lateSet(key string) sim.Scenario {
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateRequest, On: "c1", Call: "SET", Key: key, For: 2 * second}}
	return sc
}

func TestSearchNearASavedFailure(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	paused := lateSet("old")
	paused.Faults = []scenario.Fault{{Kind: "pause", On: "c2", At: second, For: second}}
	flushed := lateSet("old")
	flushed.Faults = []scenario.Fault{{Kind: fault.Flush, On: "A", At: second}}
	fixed := first(func(p *sim.Process) { simredis.Client(p, "A").Incr(p.Context(), "new") })
	for name, c := range map[string]struct {
		space          sim.Space
		saved          sim.Scenario
		code           sim.Workload
		fails, strikes bool
	}{
		"another key":            {sim.Service(), paused, impatient("new"), true, true},
		"a fix":                  {sim.Service(), paused, fixed, false, true},
		"no call":                {sim.Service(), paused, func(*sim.Process) {}, false, false},
		"an aimed fault is out":  {sim.Service().Without("slow"), paused, impatient("new"), false, false},
		"a timed fault is out":   {sim.Service().Without("pause"), paused, impatient("new"), false, false},
		"a flush is asked for":   {sim.Service().With("flush"), flushed, impatient("new"), true, true},
		"a flush no longer is":   {sim.Service(), flushed, impatient("new"), false, false},
		"the calm time is other": {sim.Service().Recovery(time.Hour), paused, impatient("new"), false, false},
	} {
		s := search.New(newJudge(t, c.code), space.Space(c.space), search.Config{})
		o := s.Judge().Try(c.saved, judge.How{})
		if late := s.SearchNear(o, search.NewNearLimit(1, false, time.Now().Add(-time.Second))); late.Runs > 0 {
			t.Errorf("%s: %d runs were made after the timeout", name, late.Runs)
		}
		near := s.SearchNear(o, search.NearLimit{})
		if coverage.MissedCall(o) == "" || (near.Failure != nil) != c.fails || !c.fails && (near.Injected > 0) != c.strikes || near.Runs > 40 {
			t.Errorf("%s: %+v", name, near)
		}
		if runs := s.Coverage.FailedRuns; runs.Unexcused() != runs.Reported {
			t.Errorf("%s: a failed run is not settled: %+v", name, runs)
		}
	}
}

func TestFaultInCodeFollowsARenamedFunction(t *testing.T) {
	onMachines(t)
	for kind, code := range map[string]sim.Workload{fault.Preempt: takeTogether(racy.ReadClock), fault.Tick: expectsInstant} {
		saved := sim.Generate(inMemory().Calm(), 1)
		saved.Aimed = []scenario.Aimed{{Kind: scenario.AimedKind(kind), On: "c1", Call: fault.AtClock, Key: "shop.OldName"}}
		for fails, sp := range map[bool]sim.Space{true: inMemory(), false: inMemory().Without(kind)} {
			s := search.New(newJudge(t, code), space.Space(sp), search.Config{})
			o := s.Judge().Try(saved, judge.How{})
			if o.Failed() || coverage.MissedCall(o) == "" {
				t.Fatalf("%s: the file still strikes as it is", kind)
			}
			if near := s.SearchNear(o, search.NearLimit{}); (near.Failure != nil) != fails || near.Injected > 0 && !fails {
				t.Errorf("%s, in a space that has it: %v: %+v", kind, fails, near)
			}
		}
	}
}

func TestShrinkingNamesTheLateCall(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	sc := service()
	sc.Network.Reply.SlowPPM, sc.Network.Reply.SlowBy = 200_000, 2*second
	s := search.New(newJudge(t, impatient("k\xff")), space.Space(sim.Service()), search.Config{})
	d := shrunk(t, s, s.Judge().Try(sc, judge.How{}))
	const cause = `Cause: the reply to c1's SET at diagnosis_replay_test.go:\d+ .*arrived 2s late`
	file := d.Scenario.AppendJSON(nil)
	result{failed: d.Failed(), text: report.Of(d.Outcome, "here", d.Why) + string(file)}.fails(t,
		cause, `SET "k\\xff" 1`, `"in": "check_test\.\S+"`, "!some messages", "!slow_ppm")

	rerun := s.Judge().Try(d.Scenario, judge.How{Inspect: true})
	result{failed: rerun.Failed(), text: report.Of(rerun, "here", report.SavedCause(rerun))}.fails(t, cause)
	if why := advise.OfSearch(s).WhyNotReplayed(d.Outcome, file); why != "" {
		t.Error(why)
	}
	if other := lateSet("other"); advise.OfSearch(s).WhyNotReplayed(d.Outcome, other.AppendJSON(nil)) == "" {
		t.Error("a file that passes counts as a replay")
	}
}

func TestReportHasWhatTheCodeSaw(t *testing.T) {
	onMachines(t)
	server := simtest.HTTPHost("api", func(*sim.Process) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "welcome") })
	})
	for want, call := range map[string]func(*sim.Process) error{
		"i/o timeout": func(p *sim.Process) error {
			return redis.NewClient(&redis.Options{Addr: "A:6379", MaxRetries: -1}).Get(p.Context(), "k").Err()
		},
		"the caller gave up": func(*sim.Process) error {
			_, err := (&http.Client{Timeout: time.Second}).Get("http://api/")
			return err
		},
	} {
		sc := service()
		sc.Aimed = []scenario.Aimed{{Kind: scenario.LateReply, On: "c1", Call: "GET", For: 20 * second}}
		report, _ := reportOf(t, sc, first(func(p *sim.Process) {
			log.Print("starting")
			log.Print("no price: ", call(p))
			p.Sleep(time.Second)
			p.Fatalf("no price")
		}), server)
		report.fails(t, `Errors: c1's GET \S+ failed at \S+ `+want+`.* Logs: c1 at .*no price: `, "!starting")
	}
}

// A client that multiplexes, such as rueidis, reads its connection all the time.
func TestErrorAfterTheReplyIsNotOfTheCall(t *testing.T) {
	t.Parallel()
	report, _ := reportOf(t, lateSet("k"), first(func(p *sim.Process) {
		conn, err := simredis.Dialer(p, "A")(p.Context(), "tcp", "")
		mustSucceed(p, err)
		io.WriteString(conn, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n")
		reply := make([]byte, len("+OK\r\n"))
		conn.Read(reply)
		conn.Close()
		conn.Read(reply)
		p.Sleep(time.Second)
		p.Fatalf("got %q", reply)
	}))
	report.fails(t, `got "\+OK`, "!Errors:")
}

func TestReportNamesTheLineOfALibrary(t *testing.T) {
	report, _ := reportOf(t, service(), first(func(*sim.Process) { (*redis.Client)(nil).Options() }))
	report.fails(t, `Stack: in \S+Options \(at go-redis/redis.go:\d+\), called by`)
}

func TestDeadlockGetsNoAdviceAboutTheContext(t *testing.T) {
	onMachines(t)
	report, _ := reportOf(t, service(), first(func(*sim.Process) {
		var mu sync.Mutex
		for range 2 {
			mu.Lock()
		}
	}))
	report.fails(t, "a mutex that is never unlocked", `!p\.Context`)
}

func TestLongTraceIsCut(t *testing.T) {
	t.Parallel()
	wide := strings.Repeat("a long line ", 10)
	o := newJudge(t, first(func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		for n := range 1000 {
			rdb.Set(p.Context(), fmt.Sprint("k", n), n, 0)
			(*world.Process)(p).Log(fmt.Sprint(wide, n))
		}
		p.Fatalf("the end")
	})).Try(lateSet("k500"), judge.How{Inspect: true})
	trace := report.Trace(o)
	result{failed: o.Failed(), text: trace}.fails(t,
		`arrived 2s late .*#\d+ \S+ c1 to A: SET k500 `, `\(\d+ lines like this one\)`, "FAILS: the end", "DRIFTLOCK_TRACE=1", "!k250 ")
	if lines, logs := strings.Count(trace, "\n"), strings.Count(trace, wide); lines > 310 || logs == 0 || logs > 15 {
		t.Errorf("the trace has %d lines, with %d whole log lines", lines, logs)
	}
	if logs := strings.Count(report.WholeTrace(o), wide); logs != 1000 {
		t.Errorf("the whole trace has %d log lines", logs)
	}
}

func TestLateScriptTakesEffectWhenItLands(t *testing.T) {
	t.Parallel()
	sc := service()
	sc.Aimed = []scenario.Aimed{{Kind: scenario.LateRequest, On: "c1", Call: "EVAL", For: 2 * second}}
	_, trace := reportOf(t, sc, func(p *sim.Process) {
		rdb := simredis.Client(p, "A")
		if p.Client() == "c1" {
			rdb.Eval(p.Context(), "return redis.call('DEL', KEYS[1])", []string{"k"})
			p.Fatalf("deleted")
		}
		p.Sleep(time.Second)
		rdb.SetNX(p.Context(), "k", "c2", time.Minute)
	})
	trace.fails(t, `EVAL <script \w+> 1 k → in flight until 2\S*s .* SET k c2 .* only now A serves .* k → 1 .* is gone`)
}

func TestUndrawnInputIsNoChangedInput(t *testing.T) {
	draws := func(n int) sim.Workload {
		return first(func(p *sim.Process) { simtest.Input(p, rapid.IntRange(n, n), "amount") })
	}
	saved := report.ForFile(newJudge(t, draws(1)).Try(service(), judge.How{}))
	j := newJudge(t, draws(2))
	if why := j.Try(saved, judge.How{}).StaleInputs(); !strings.Contains(why, "has changed") {
		t.Errorf("of a changed value: %q", why)
	}
	if o := newJudge(t, func(*sim.Process) {}).Try(saved, judge.How{}); o.StaleInputs() != "" || o.UndrawnInputs() == "" {
		t.Errorf("stale: %q, undrawn: %q", o.StaleInputs(), o.UndrawnInputs())
	}
}

func TestSavedFailureFollowsTheTTL(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	trusting := func(ttl, trusted time.Duration) sim.Workload {
		return func(p *sim.Process) { holdFor(p, "export", ttl, trusted) }
	}
	saved := check(t, sim.Service(), 0, trusting(leaseTTL, leaseTTL)).small
	for _, ttl := range []time.Duration{7 * time.Second, leaseTTL, 30 * time.Second} {
		for _, trusted := range []time.Duration{ttl, ttl - time.Second} {
			s := search.New(newJudge(t, trusting(ttl, trusted)), space.Space(sim.Service()), search.Config{})
			near := s.SearchNear(s.Judge().Try(saved, judge.How{}), search.NearLimit{})
			if (near.Failure != nil) != (trusted == ttl) || near.HasOtherTTL != (ttl != leaseTTL) {
				t.Errorf("%v of %v: %+v", trusted, ttl, near)
			}
		}
	}
}

// Without LockKeys, the key of such a script is no known lock, so the verdict lists no TTL.
func TestSavedFailureOfScriptHasTheSameTTL(t *testing.T) {
	machines.Thorough(t)
	t.Parallel()
	const obtain = `if redis.call("msetnx", KEYS[1], ARGV[1]) == 0 then return 0 end; return redis.call("pexpire", KEYS[1], ARGV[2])`
	working := func(d time.Duration) sim.Workload {
		return func(p *sim.Process) {
			got, _ := simredis.Client(p, "A").Eval(p.Context(), obtain, []string{"export"}, p.Name(), leaseTTL.Milliseconds()).Bool()
			if got {
				defer p.Critical("export")()
				p.Sleep(d)
			}
		}
	}
	saved := check(t, sim.Service(), 0, working(2*leaseTTL)).small
	s := search.New(newJudge(t, working(time.Millisecond)), space.Space(sim.Service()), search.Config{})
	if near := s.SearchNear(s.Judge().Try(saved, judge.How{}), search.NearLimit{}); near.Runs == 0 || near.HasOtherTTL {
		t.Errorf("%+v", near)
	}
}

func TestDebugStopsForEachKindOfFailure(t *testing.T) {
	stuck := service()
	stuck.Service.FailsOn = "stuck-action"
	for name, c := range map[string]struct {
		sc            sim.Scenario
		w             sim.Workload
		needsMachines bool
	}{
		"Fatalf":     {service(), func(p *sim.Process) { p.Fatalf("no") }, false},
		"Eventually": {service(), func(p *sim.Process) { p.Eventually("done", func() error { return redis.Nil }) }, false},
		"overlap":    {service(), stays(time.Second), false},
		"spin":       {service(), pollsForEver(new(int)), true},
		"finding": {stuck, func(p *sim.Process) {
			simtest.Repeat(p, map[string]func(){"wait": func() { <-p.Context().Done() }})
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			if c.needsMachines {
				onMachines(t)
			}
			before := debugger.Stops()
			if o := newJudge(t, c.w).Debug(c.sc, debugger.FirstFault); !o.Failed() || debugger.Stops() == before {
				t.Errorf("has it failed: %v; it has not stopped", o.Failed())
			}
		})
	}
}
