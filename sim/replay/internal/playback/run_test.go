package playback

import (
	"strings"
	"testing"

	"driftlock/sim/scenario"
)

// early keeps what is written before the explanation of a run exists.
type early struct {
	run  *Run
	text string
}

func (e *early) Write(p []byte) (int, error) {
	if e.run.why == nil {
		e.text += string(p)
	}
	return len(p), nil
}

func TestVerdictComesBeforeTheExplanation(t *testing.T) {
	s, err := Load("chrony-slew", nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Run()
	if err != nil {
		t.Fatal(err)
	}
	w := early{run: r}
	if err := r.WriteSummary(&w); err != nil || r.why == nil || !strings.Contains(w.text, "Broken:") {
		t.Errorf("%v; written before the explanation %v: %q", err, r.why, w.text)
	}
}

func TestSavedFailureThatPasses(t *testing.T) {
	for name, c := range map[string]struct {
		bug  *bool
		want string
	}{
		"saved by a test": {bug: new(true), want: "To check a fix, start the test: Replay:"},
		"intended":        {bug: new(false), want: "expected to break, but it held"},
		"unmarked":        {want: "expected to break, but it held"},
	} {
		sc := scenario.Plain(2, 3)
		sc.Name, sc.Expect = "TestShip", &scenario.Expect{Breaks: []scenario.Invariant{scenario.TwoHolders}, Bug: c.bug}
		r, err := Source{Scenario: sc}.Run()
		if err != nil {
			t.Fatal(err)
		}
		var summary strings.Builder
		if err := r.WriteSummary(&summary); err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(strings.Fields(summary.String()), " "); !strings.Contains(text, c.want) {
			t.Errorf("%s: the summary lacks %q: %s", name, c.want, text)
		}
		if report := r.Report(nil); *report.Expected || report.Unexpected[0] != "expected to break, but it held" {
			t.Errorf("%s: the JSON has expected %v, and unexpected %q", name, *report.Expected, report.Unexpected)
		}
	}
}

func TestCommandForStandardInputRunsWithoutIt(t *testing.T) {
	piped, err := Load("-", strings.NewReader(string(scenario.Plain(2, 3).AppendJSON(nil))))
	if err != nil {
		t.Fatal(err)
	}
	again, err := Load(piped.RunArgs()[1], strings.NewReader(""))
	if err != nil || string(again.Scenario.AppendJSON(nil)) != string(piped.Scenario.AppendJSON(nil)) {
		t.Errorf("%q loads another scenario: %v", piped.RunArgs(), err)
	}
}
