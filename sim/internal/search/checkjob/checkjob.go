// Package checkjob is the search of one call of simtest.Check, as a job that can be split into shards. It has the record of
// a shard, and decides what the joined result shows.
package checkjob

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"driftlock/internal/job"
	"driftlock/sim/internal/base/bytetext"
	"driftlock/sim/internal/coverage"
	"driftlock/sim/scenario"
)

// A Record is the state of one shard.
type Record = job.Record[Plan, Result]

// A Plan names a call of Check.
type Plan = job.CheckPlan

// A Result is what some shards have shown.
type Result struct {
	Space     string             `json:"space"`
	Seeds     []uint64           `json:"seeds"` // each shard may have drawn its own
	Coverage  *coverage.Coverage `json:"coverage"`
	Failures  []Failure          `json:"failures,omitempty"`
	HasBudget bool               `json:"has_budget,omitzero"` // of time, so the search goes on after a failure

	// Shares is among how many processes the search was split, and Searched how many of those shares were searched to their
	// end. Some stored records have neither.
	Shares   int `json:"shares,omitzero"`
	Searched int `json:"searched,omitzero"`

	// Problem is why the test fails although no run has failed, or "".
	Problem string `json:"problem,omitzero"`

	// FailureNotes follow the report of each failure. Only stored records have them, and all shards the same.
	FailureNotes []string `json:"failure_notes,omitempty"`
}

type resultFields Result

// MarshalJSONTo keeps the keys that are not UTF-8.
func (r *Result) MarshalJSONTo(to *jsontext.Encoder) error {
	return json.MarshalEncode(to, (*resultFields)(r), json.WithMarshalers(bytetext.Marshalers))
}

// UnmarshalJSONFrom restores those keys.
func (r *Result) UnmarshalJSONFrom(from *jsontext.Decoder) error {
	return json.UnmarshalDecode(from, (*resultFields)(r), json.WithUnmarshalers(bytetext.Unmarshalers))
}

// A Failure is one of the distinct failures of a search.
type Failure struct {
	Signature string             `json:"signature"`
	Report    string             `json:"report"`
	Brief     string             `json:"brief,omitzero"` // see report.Brief
	File      string             `json:"file,omitzero"`  // that has the scenario, from the package's folder
	Scenario  *scenario.Scenario `json:"scenario,omitzero"`
	HasCause  bool               `json:"has_cause,omitzero"` // it needs a fault or bad clocks
	Lacking   []string           `json:"lacking,omitzero"`   // see outcome.Outcome.Lacking
	Format    string             `json:"-"`                  // see outcome.Outcome.Format
}

// ErrOtherEntries is the problem of shards that have not split the same search.
var ErrOtherEntries = errors.New("the fault-free runs of the shards differ, " +
	"so they have not split the same aimed faults among them. " +
	"Does the test generate something at random before Check, or depend on its machine?")

// Fits reports whether another shard has split the same search.
func (r *Result) Fits(other *Result) bool {
	ours, theirs := r.plans(), other.plans()
	both := min(len(ours), len(theirs))
	return slices.Equal(ours[:both], theirs[:both])
}

func (r *Result) plans() []uint64 {
	if r.Coverage == nil || r.Coverage.Plan == nil {
		return nil
	}
	return r.Coverage.Plan.StageHashes
}

// Add adds the result of another shard.
func (r *Result) Add(other *Result) {
	if !r.Fits(other) {
		r.Problem = ErrOtherEntries.Error()
	}
	r.HasBudget = r.HasBudget || other.HasBudget
	r.Shares += other.Shares
	r.Searched += other.Searched
	r.Problem = max(r.Problem, other.Problem)
	if len(r.FailureNotes) == 0 {
		r.FailureNotes = other.FailureNotes
	}
	r.Seeds = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Seeds, other.Seeds))))
	if r.Coverage == nil {
		r.Coverage = other.Coverage
	} else if other.Coverage != nil {
		r.Coverage.Join(other.Coverage)
	}
	r.addFailures(other.Failures)
}

// addFailures adds those that are new.
func (r *Result) addFailures(failures []Failure) {
	for _, f := range failures {
		if !slices.ContainsFunc(r.Failures, func(known Failure) bool { return known.Signature == f.Signature }) {
			r.Failures = append(r.Failures, f)
		}
	}
}

// Source says where the scenarios came from.
func (r *Result) Source() string {
	if len(r.Seeds) == 0 {
		return r.Space
	}
	var seeds []string
	for _, seed := range r.Seeds {
		seeds = append(seeds, fmt.Sprint(seed))
	}
	return r.Space + ", -rapid.seed=" + strings.Join(seeds, " or ")
}
