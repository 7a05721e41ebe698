package simlock

import (
	"fmt"
	"slices"
	"strings"

	"driftlock/sim/tune/grid"
)

// A Table is the result of [Test], with a row for each property that has a result. A property has no row if -run leaves it
// out, or if it passes in a replay or in a single shard. [Fencing] has no row for a lock without tokens.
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
	NotTested   Status = "not tested"   // it could not be checked with this adapter, or with the simulated Redis
)

// String returns a line for each row.
func (t Table) String() string {
	var lines []string
	for _, r := range t {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%-20s %-13s %s", r.Property, r.Status, r.Detail)))
	}
	return strings.Join(lines, "\n")
}

// hasFailed reports whether a property has failed, be it as expected.
func (t Table) hasFailed(p Property) bool {
	return slices.ContainsFunc(t, func(r Row) bool { return r.Property == p && (r.Status == Failed || r.Status == Known) })
}

// note adds a text, which may be empty, to the detail.
func (r *Row) note(text string) {
	if r.Detail != "" && text != "" {
		r.Detail += "; "
	}
	r.Detail += text
}
