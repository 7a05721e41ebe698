package replay

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"os"
	"slices"
	"strings"
	"testing"

	"driftlock/internal/testkit"
	"driftlock/sim/replay/internal/lookup"
	"driftlock/sim/replay/internal/playback"
)

func TestRunComparesWithExpect(t *testing.T) {
	t.Chdir(t.TempDir())
	text := expect(t, "run chrony-slew --print", 0)
	create(t, "safe.json", strings.Replace(text, `"factor": "0.01"`, `"factor": "0.1"`, 1))
	expect(t, "run safe.json", 0, `differs from the file's "expect"`, "two-holders was expected")
	expect(t, "run safe.json --json", 0, `"expected":false`)
	if out := expect(t, "run chrony-slew", 1); strings.Contains(out, "Expect:") {
		t.Errorf("a run as expected is said to differ:\n%s", out)
	}
}

func TestRunFromUntil(t *testing.T) {
	out := expect(t, "run chrony-slew --all --from 20 --until 22", 1, "#20 ", "#22 ")
	if n := strings.Count(out, "\n#"); n != 3 {
		t.Errorf("%d steps, want 3:\n%s", n, out)
	}
	var report struct{ Trace []struct{ At int64 } }
	out = expect(t, "run chrony-slew --from 9s --until 9.5s --json", 1)
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Trace) == 0 {
		t.Fatal(err, out)
	}
	for _, line := range report.Trace {
		if line.At < 9e9 || line.At > 9.5e9 {
			t.Errorf("a line at %dns", line.At)
		}
	}
	expect(t, "run chrony-slew --from 9s --until 1s", 2, "is after")
}

func TestPositionsAreReadAlike(t *testing.T) {
	for _, position := range []string{"9.230769s", "9.230769"} {
		expect(t, "run chrony-slew --until "+position, 1, "VIOLATION trusted-too-long")
		expect(t, "run chrony-slew --from "+position, 1, "VIOLATION trusted-too-long")
		expect(t, "run chrony-slew --at "+position, 1, `has lost "orders"`)
	}
	expect(t, "run chrony-slew --at 20.0", 1, "At true time 20s")
	for _, start := range []string{"0s", "0"} {
		if out := expect(t, "run chrony-slew --until "+start, 1, "c1 asks"); strings.Contains(out, "c2 asks") {
			t.Errorf("the trace goes on after %s:\n%s", start, out)
		}
		expect(t, "run chrony-slew --from 1s --until "+start, 2, "is after")
	}
}

func TestEmptyRangeSaysSo(t *testing.T) {
	const hint = "The trace has no line in this range"
	expect(t, "run chrony-slew --from 9.2 --until 20", 1, hint)
	if out := expect(t, "run chrony-slew --from 9.2 --until 20s", 1, "c2 asks"); strings.Contains(out, hint) {
		t.Errorf("a trace with lines is called empty:\n%s", out)
	}
}

// With the settings that a prevention names, and no others, the scenario passes.
func TestPreventNamesItsSettings(t *testing.T) {
	testkit.Thorough(t)
	tried := 0
	for _, name := range append(lookup.Names(), "drift-wide:7", "drift-wide:22") {
		s, err := playback.Load(name, nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Run()
		if err != nil || r.Verdict.OK() {
			continue
		}
		why := r.Why()
		if len(why.Settings) != len(why.Prevention) && !strings.HasPrefix(why.Prevention[0], "no setting") {
			t.Errorf("%s: the preventions %q have the settings %q", name, why.Prevention, why.Settings)
		}
		for _, settings := range why.Settings {
			tried++
			changed, err := s.With(settings)
			if err == nil {
				r, err = changed.Run()
			}
			if err != nil || !r.Verdict.OK() {
				t.Errorf("%s does not pass with %q: %v", name, settings, err)
			}
		}
	}
	if tried < 40 {
		t.Errorf("only %d preventions were tried", tried)
	}
	expect(t, "run doc-pause-30s", 1, "--set=lock.fencing=true --set=resources.S.fenced=true")
	expect(t, "run drift-wide:7", 1, "in this run, a drift factor of 0.1")
}

func TestLatencyWithoutMaximumIsNoted(t *testing.T) {
	expect(t, "run doc-pause-30s --set faults=[] --set lock.kind=flawed --set lock.flaws=[\"anchor-at-reply\"] "+
		"--set lock.factor=0 --set clients.c1.steps=[{\"do\":\"acquire\",\"key\":\"k\"},{\"do\":\"sleep\",\"for\":\"40s\"}] "+
		"--set lock.node_timeout=5s --set lock.give_up=5s --set network.reply.delay={\"law\":\"pareto\",\"min\":\"100ms\"}",
		1, "messages took up to 100ms", "is not an upper limit", "took at least 100ms")
}

func TestTraceHasTheLateRelease(t *testing.T) {
	const line = `is gone from n2: deleted by a release of c1`
	expect(t, "run s33-late-release-kills-retry", 1, line)
	expect(t, "diff s33-late-release-kills-retry --set lock.kind=redlock --set lock.flaws=[]", 1, `is gone from n2: deleted by a release of`)
}

func TestPageHasTheWholeCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = "my run;echo x.json"
	create(t, file, expect(t, "run g4-slew --print", 0))
	var out bytes.Buffer
	args := []string{"run", file, "--set", "lock.factor=0.1", "-html", "a.html"}
	if status := execute(args, &out, &out); status != 0 {
		t.Fatal(&out)
	}
	page := html.UnescapeString(contentOf(t, "a.html"))
	if !strings.Contains(page, "<code>go tool replay run 'my run;echo x.json' --set lock.factor=0.1") {
		t.Error("the page lacks the command")
	}
	if strings.Contains(page, os.Args[0]) {
		t.Error("the page has the path of the program")
	}
}

func TestShrink(t *testing.T) {
	t.Chdir(t.TempDir())
	out := expect(t, "shrink chrony-slew --nodes 3", 1, "to 3 servers, 2 clients")
	expect(t, printed(t, out, "Replay:"), 1, "both held the lock")
	expect(t, "shrink chrony-slew --keep I2", 1, "to 1 server, 1 client")
	expect(t, "shrink chrony-slew --keep starvation", 2, "starvation")
	expect(t, "shrink g1-baseline", 0, "nothing to shrink")
}

// With --json, standard output has only JSON, one object a line.
func TestJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct{ line, keys string }{
		{"run chrony-slew", "scenario hash ok margin_ns leases violations causes expected argv"},
		{"shrink g4-slew", "scenario hash ok violations argv"},
		{"scenarios", "scenario about source expect argv"},
		{"search --seeds 4 --records r.jsonl", "promise text causes scenario space seed argv"},
		{"merge r.jsonl", "record build finished plan result"},
		{"tune --list", "clock about factor"},
		{"tune --drift 100ppm --runs 2", "factor needed usable cells"},
		{"tune --sweep nodes --runs 2", "command axes fixed complete notes cells"},
	} {
		_, out, errs := replay(c.line + " --json")
		for _, line := range strings.Split(strings.TrimSuffix(out, "\n"), "\n") {
			var object map[string]json.RawMessage
			err := json.Unmarshal([]byte(line), &object)
			missing := slices.DeleteFunc(strings.Fields(c.keys), func(key string) bool { return object[key] != nil })
			if len(missing) > 0 {
				t.Errorf("replay %s --json lacks %v: %v\n%s", c.line, missing, err, errs)
			}
		}
	}
}

func TestRunAt(t *testing.T) {
	out := expect(t, "run slow-clock", 1)
	_, suggested, _ := strings.Cut(out, " run slow-clock --at ")
	at := strings.TrimSpace(suggested)
	expect(t, "run slow-clock --at "+at, 1, "At true time "+at, "behind", `c1 trusts "orders"`, `c2 trusts "orders"`)
	expect(t, "run doc-validity-29198 --at 100ms --json", 0, `"moment":{`, `"ttl_left_ns":29900000000`, `"arrives_ns":500000000`)
	expect(t, "run slow-clock --at 0s", 1, "At true time 0s")
	expect(t, "run slow-clock --at 1M", 2, "the run has only")
	expect(t, "run slow-clock --at soon", 2, "one step such as 20")
}

func TestTextbookExamplesThatPass(t *testing.T) {
	expect(t, "scenarios", 0, "doc-validity-29198", "doc-three-of-five", "doc-fenced-off", "doc-reply-after-12s")
	expect(t, "scenarios --find 29.198", 0, "doc-validity-29198", "Passes.")
	expect(t, "run doc-reply-after-12s", 0, "The lock rightly refused c1: its quorum took 12s")
	expect(t, "run doc-reply-after-12s --set lock.node_timeout=1s", 0, "the run is inconclusive")
}

func TestTraceMarksAValidityBeyondTheFormula(t *testing.T) {
	expect(t, "run flaw-constant-added", 1, "valid for 101ms of its own clock, where the drift formula allows 97ms")
	for seed := range 50 {
		if _, out, _ := replay(fmt.Sprint("run tame:", seed)); strings.Contains(strings.Join(strings.Fields(out), " "), "formula allows") {
			t.Errorf("the correct lock is blamed:\n%s", out)
		}
	}
}

func TestSeedOfRapidIsNoSeedOfReplay(t *testing.T) {
	expect(t, "run 11 --factor 0.02", 0, "this is handover:11", "that test ran a different scenario")
	expect(t, "run -rapid.seed=11", 2, "replay cannot use it")
}
