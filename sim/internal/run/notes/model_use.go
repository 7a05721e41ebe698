package notes

import "driftlock/clock"

// A ModelUse counts what code has told package sim/model.
type ModelUse struct {
	Calls   int `json:"calls,omitzero"`
	Unknown int `json:"unknown,omitzero"` // calls that may still take effect
	Judged  int `json:"judged,omitzero"`  // reads that were compared with the possible values
	Refused int `json:"refused,omitzero"` // calls that have had no effect
	Writes  int `json:"writes,omitzero"`  // changes to another value than the zero value
	Seen    int `json:"seen,omitzero"`    // reads that have seen such a value

	StaleFor clock.Duration `json:"stale_for,omitzero"` // the longest that a read may be stale
	Expired  int            `json:"expired,omitzero"`   // reads that came when a write could be hidden no longer
}

// Plus returns the sum of two counts.
func (u ModelUse) Plus(other ModelUse) ModelUse {
	u.Calls += other.Calls
	u.Unknown += other.Unknown
	u.Judged += other.Judged
	u.Refused += other.Refused
	u.Writes += other.Writes
	u.Seen += other.Seen
	u.StaleFor = max(u.StaleFor, other.StaleFor)
	u.Expired += other.Expired
	return u
}

// ModelUses has the counts by the name of an action of simtest.Repeat. Code outside of the named actions has the name "".
type ModelUses map[string]ModelUse

// Add adds to the counts of an action.
func (all *ModelUses) Add(action string, use ModelUse) {
	if *all == nil {
		*all = ModelUses{}
	}
	(*all)[action] = (*all)[action].Plus(use)
}

// Sum returns the counts of all actions together.
func (all ModelUses) Sum() (sum ModelUse) {
	for _, use := range all { // Deterministic: the order does not show in a sum.
		sum = sum.Plus(use)
	}
	return sum
}
