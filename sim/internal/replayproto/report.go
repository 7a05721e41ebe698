package replayproto

import (
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/findcause"
	"driftlock/sim/internal/invariants"
	"driftlock/sim/internal/report/moment"
	"driftlock/sim/internal/report/story"
	"driftlock/sim/scenario"
)

// A Report is what --json prints about a run. Times are nanoseconds of true time, and null is one
// that never comes.
type Report struct {
	Scenario   string      `json:"scenario"`
	Hash       string      `json:"hash"`
	OK         bool        `json:"ok"`
	Failure    string      `json:"failure,omitzero"` // of a test, which need not be a violation
	Margin     *int64      `json:"margin_ns"`        // the smallest of the leases
	Leases     []lease     `json:"leases"`
	Violations []violation `json:"violations"`
	Warnings   []string    `json:"warnings,omitempty"`
	*findcause.Explanation
	Expected   *bool          `json:"expected,omitzero"` // the run is as the scenario's "expect" says
	Unexpected []string       `json:"unexpected,omitempty"`
	Argv       []string       `json:"argv"` // replays the run
	Trace      []story.Line   `json:"trace,omitempty"`
	Moment     *moment.Moment `json:"moment,omitzero"`
}

type lease struct {
	Client       string `json:"client"`
	Key          string `json:"key"`
	Granted      int64  `json:"granted_ns"`
	TrustEnd     *int64 `json:"trust_end_ns"`
	ExclusionEnd *int64 `json:"exclusion_end_ns"`
	Margin       *int64 `json:"margin_ns"`
}

type violation struct {
	Invariant scenario.Invariant `json:"invariant"`
	At        int64              `json:"at_ns"`
	Client    string             `json:"client"`
	Key       string             `json:"key"`
	Margin    *int64             `json:"margin_ns"`
	Text      string             `json:"text"`
}

// ReportOf returns the report on a run, without a trace.
func ReportOf(sc scenario.Scenario, v invariants.Verdict, why *findcause.Explanation, argv []string) Report {
	report := Report{Scenario: sc.Name, Hash: v.Hash.String(), OK: v.OK(), Warnings: v.Warnings, Explanation: why, Argv: argv}
	if sc.Expect != nil {
		report.Unexpected = v.Mismatch(sc.Expect)
		report.Expected = new(report.Unexpected == nil)
	}
	if margin, ok := v.Margin(); ok {
		report.Margin = finite(int64(margin))
	}
	for _, l := range v.Leases {
		report.Leases = append(report.Leases, lease{
			l.Client, l.Key, l.Granted, finite(l.TrustEnds), finite(l.ExclusionEnds), finite(int64(l.Margin())),
		})
	}
	for _, x := range v.Violations {
		entry := violation{Invariant: x.Invariant, At: x.At, Key: x.Key, Text: x.Text}
		if x.Lease != nil {
			entry.Client = x.Lease.Client
		}
		if x.Margin != 0 {
			entry.Margin = finite(int64(x.Margin))
		}
		report.Violations = append(report.Violations, entry)
	}
	return report
}

func finite(ns int64) *int64 {
	if arith.IsEndless(max(ns, -ns)) {
		return nil
	}
	return &ns
}
