package checkjob

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"driftlock/clock"
	"driftlock/internal/job"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/internal/coverage/searchplan"
	"driftlock/sim/internal/run/rules"
	"driftlock/sim/scenario"
)

// earned returns the record of a search that passes.
func earned() *Record {
	covered := &coverage.Coverage{Evidence: coverage.Evidence{Runs: 100}}
	return &Record{Shard: job.Whole, Finished: true, Result: Result{Coverage: covered, Shares: 2, Searched: 2}}
}

func TestDecide(t *testing.T) {
	type change = func(*Record)
	warns := func(w coverage.Warning) change { return func(r *Record) { r.Result.Coverage.Warn(w) } }
	hasRuns := func(f coverage.FailedRuns) change { return func(r *Record) { r.Result.Coverage.FailedRuns = f } }
	var (
		fails      = func(r *Record) { r.Result.Failures = []Failure{{Report: "two-holders"}} }
		problem    = func(r *Record) { r.Result.Problem = "only 5 of 100" }
		shard      = func(r *Record) { r.Shard = job.Shard{Index: 1, Of: 2} }
		unfinished = func(r *Record) { r.Finished = false }
		budget     = func(r *Record) { r.Result.HasBudget = true }
		unsearched = func(r *Record) { r.Result.Searched-- }
		older      = func(r *Record) { r.Result.Shares, r.Result.Searched = 0, 0 }
		empty      = func(r *Record) { r.Result.Coverage = nil }
		unreached  = func(r *Record) { r.Result.Coverage.Sometimes.Reached = map[string]int{"sold": 0} }
		margin     = func(r *Record) { r.Result.Coverage.MinMargin = new(clock.Duration) }
		allows     = func(r *Record) { r.Result.Coverage.AllowedWarnings = []rules.Warning{rules.NoEvidence} }
		slow       = func(r *Record) { r.Result.Coverage.Recovery.SlowRuns = 1 }
		loop       = warns(coverage.Warning{Name: rules.BusyLoop, Text: "A loop."})
		idle       = warns(coverage.Warning{Name: rules.NoEvidence, Text: "No reply."})
		mayBeIdle  = warns(coverage.Warning{Name: rules.NoEvidence, Text: "No reply yet.", ByChance: true})
		gone       = warns(coverage.Warning{Name: "excused-overlap", Text: "Two holders."})
		excused    = map[string]int{"new-ttl": 2}
	)
	for _, c := range []struct {
		name    string
		changes []change
		want    Status
		says    string
	}{
		{"earned", nil, Passed, "100 scenarios passed"},
		{"an older record", []change{older}, Passed, ""},
		{"a failure", []change{fails}, Failed, "two-holders"},
		{"a failure under a budget", []change{fails, budget}, Failed, "in all, 100"},
		{"a failure in a killed shard", []change{fails, shard, unfinished}, Failed, "two-holders"},
		{"a problem of a shard", []change{problem, shard, loop}, Failed, "A loop."},
		{"a shard", []change{shard, unreached, margin, loop}, Incomplete, ""},
		{"a missing shard", []change{unfinished}, Incomplete, ""},
		{"an unsearched share", []change{unsearched}, Failed, "1 of the 2 shares"},
		{"no scenario", []change{empty}, Failed, "no scenario ran"},
		{"settled runs", []change{hasRuns(coverage.FailedRuns{All: 3, Accepted: 1, Excused: excused})}, Passed, "new-ttl: 2"},
		{"a dropped run", []change{hasRuns(coverage.FailedRuns{All: 3, Excused: excused})}, Failed, "no rule excuses"},
		{"a lost report", []change{hasRuns(coverage.FailedRuns{All: 1, Reported: 1})}, Failed, "no rule excuses"},
		{"Sometimes", []change{unreached}, Failed, `"sold" must happen`},
		{"MinMargin", []change{margin}, Failed, "not measured"},
		{"a harmless warning", []change{loop}, Passed, "Note:      A loop. [busy-loop]"},
		{"a warning", []change{mayBeIdle, idle, loop}, Failed, `AllowWarnings("no-evidence")`},
		{"an allowed warning", []change{idle, allows}, Passed, "Accepted:  No reply."},
		{"warnings by chance", []change{mayBeIdle, slow}, Passed, "[slow-recovery]"},
		{"a name that only a stored record has", []change{gone}, Passed, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			record := earned()
			for _, change := range c.changes {
				change(record)
			}
			var before, after strings.Builder
			job.WriteJSON(&before, record)
			v := Decide(record)
			job.WriteJSON(&after, record)
			if text := fmt.Sprint(v.Reports, v.Summary, v.Warnings); v.Status != c.want || !strings.Contains(text, c.says) {
				t.Errorf("got %s, want %s with %q:\n%s", v.Status, c.want, c.says, text)
			}
			if before.String() != after.String() {
				t.Error("Decide has changed the record")
			}
		})
	}
}

func TestReasonNamesTheWarningThatFailsTheTest(t *testing.T) {
	warnings := coverage.Warnings{{Name: rules.BusyLoop, Text: "A loop."}, {Name: rules.NoEvidence, Text: "No reply."}}
	v := DecideWarnings(warnings, "seed 1")
	if !strings.HasSuffix(v.Reason, "Warning: No reply. [no-evidence]") {
		t.Errorf("the reason is %q", v.Reason)
	}
}

func TestRecordKeepsBinaryKeys(t *testing.T) {
	record := job.NewRecord[Plan, Result](Plan{Test: "TestX", Call: 1}, job.Whole)
	record.Result = earned().Result
	record.Result.Coverage.Locks.Candidates = map[string]bool{"k\xfe": true, "k\xff": true}
	record.Result.Failures = []Failure{{Scenario: &scenario.Scenario{Aimed: []scenario.Aimed{{Key: "k\xfe"}}}}}
	file := filepath.Join(t.TempDir(), "record.jsonl")
	if err := record.Save(file); err != nil {
		t.Fatal(err)
	}
	read, err := job.Load[Plan, Result](file)
	if err != nil {
		t.Fatal(err)
	}
	if r := read.Result; !r.Coverage.Locks.Candidates["k\xff"] || r.Failures[0].Scenario.Aimed[0].Key != "k\xfe" {
		t.Errorf("got %#v and %#v", r.Coverage.Locks.Candidates, r.Failures[0].Scenario.Aimed)
	}
}

func TestDamagedLedgerIsRefused(t *testing.T) {
	for want, entry := range map[string]*searchplan.Entry{"is null": nil, "lacks its scenario": {Margin: new(searchplan.Margin)}} {
		record := job.NewRecord[Plan, Result](Plan{Test: "TestX", Call: 1}, job.Whole)
		record.Result.Coverage = &coverage.Coverage{Plan: &searchplan.Plan{Entries: []*searchplan.Entry{entry}}}
		file := filepath.Join(t.TempDir(), "record.jsonl")
		if err := record.Save(file); err != nil {
			t.Fatal(err)
		}
		if _, err := job.Load[Plan, Result](file); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
