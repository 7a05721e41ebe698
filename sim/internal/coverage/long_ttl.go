package coverage

import (
	"fmt"

	"driftlock/clock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/driftfactor"
	"driftlock/sim/internal/outcome/target"
	"driftlock/sim/internal/run/rules"
)

// longTTLAnalyzer finds a TTL in the wrong unit. Only a space that states its TTL says what was meant.
var longTTLAnalyzer = analyzer{add: func(c *Coverage, r run) {
	key, sp := r.Verdict.Unchecked().LongKey, r.anySpace()
	if key.TTL == 0 || sp == nil || !sp.HasTTL {
		return
	}
	pattern := target.NamePattern(key.Name)
	text := fmt.Sprintf("Marked work ran under the key %q, whose TTL is %s, but the space states a TTL of %s. If its holder "+
		"crashes, nobody works for that long. To fix it, %s.",
		pattern, arith.Span(clock.Duration(key.TTL)), arith.Span(r.Scenario.Lock.TTL), driftfactor.CheckUnit)
	c.Warn(Warning{Name: rules.LongTTL, About: pattern, Text: text})
}}
