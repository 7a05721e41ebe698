package simlock

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"driftlock/sim/tune/grid"
)

// A Table has a row for each property with a result. One that -run leaves out has none, nor has one that passes
// in a replay or in a single shard.
type Table []Row

// A Row is the result of one property.
type Row struct {
	Property Property
	Status   Status
	Detail   string       // such as a failure and its cause, or the reason of a known one
	Margin   *grid.Margin // only in the row of Margin, unless the lock never notices a loss
}

// A Status says whether a lock has a property.
type Status string

const (
	Held        Status = "held"         // no run has violated it
	Failed      Status = "failed"       // its subtest has failed
	Known       Status = "known"        // it has failed, as the adapter expects
	NotPromised Status = "not promised" // it was not checked
)

// String returns a line for each row.
func (t Table) String() string {
	var lines []string
	for _, r := range t {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%-20s %-13s %s", r.Property, r.Status, r.Detail)))
	}
	return strings.Join(lines, "\n")
}

// note adds a text, which may be empty, to the detail.
func (r *Row) note(text string) {
	if r.Detail != "" && text != "" {
		r.Detail += "; "
	}
	r.Detail += text
}

// The parts of a report: which run has failed, and the row with the cause.
var (
	whichRun = regexp.MustCompile(`^\S+ failed in .*?, true time \S+ | in (aimed run|run|scenario) \d+ \(.*?\)| in \S+, which an earlier run has saved`)
	causeRow = regexp.MustCompile(`(?m)^Cause: .*(\n +.*)*`)
	warning  = regexp.MustCompile(`(?m)^Warning: .*(\n +.*)*`)
)

// noFault is a part of the cause of a failure that needs none.
const noFault = "network were fine"

// summaryOf returns the failure and the cause of a report in one line.
func summaryOf(report string) string {
	headline, _, _ := strings.Cut(report, "\n")
	summary := whichRun.ReplaceAllString(headline, "")
	for _, row := range []*regexp.Regexp{causeRow, warning} {
		if text := row.FindString(report); text != "" && !strings.Contains(text, noFault) {
			return summary + ". " + strings.Join(strings.Fields(text), " ")
		}
	}
	return summary
}

// hint returns what to say below a table, or "".
func (l Lock) hint(t Table) string {
	isLate := func(r Row) bool { return r.Property == LossNoticed && r.Status == Failed }
	if l.NoticesWithin == 0 && slices.ContainsFunc(t, isLate) {
		return "\n\nIf the lock does not promise to stop its holder before a rival starts, set NoticesWithin. " +
			"If it needs better clocks, set Drift or Skew."
	}
	return ""
}
