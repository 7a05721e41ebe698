package coverage

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"driftlock/sim/internal/coverage/searchplan"
)

// This file stores the coverage of a shard, and joins it with that of others.

type coverageFields Coverage

type storedCoverage struct {
	*coverageFields
	Observed *Observed `json:"observed"`
}

// MarshalJSONTo writes all that a summary needs.
func (c *Coverage) MarshalJSONTo(to *jsontext.Encoder) error {
	return json.MarshalEncode(to, storedCoverage{(*coverageFields)(c), &c.Observed})
}

// UnmarshalJSONFrom reads what MarshalJSONTo has written.
func (c *Coverage) UnmarshalJSONFrom(from *jsontext.Decoder) error {
	stored := &storedCoverage{(*coverageFields)(c), &c.Observed}
	if err := json.UnmarshalDecode(from, stored); err != nil {
		return err
	}
	return c.Plan.Check()
}

// Join adds the coverage of another shard.
func (c *Coverage) Join(other *Coverage) {
	for _, a := range analyzers {
		if a.join != nil {
			a.join(c, other)
		}
	}
	if c.Runs == 0 {
		c.Setup = other.Setup
	}
	addTo(&c.Registries, &other.Registries)
	if other.Plan != nil {
		c.Plan = cmp.Or(c.Plan, new(searchplan.Plan))
		c.Plan.Join(other.Plan)
	}
	c.Merge(&other.Evidence)
	c.Account.Join(&other.Account)
	c.Timers.join(&other.Timers)
	addTo(c, other)
}
