package scenario

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/internal/textio/input"      // Not simulated: text is parsed before a run.
	"driftlock/sim/internal/base/jsonfile" // Not simulated: the same.
)

// scalars reads the values that only scenarios have.
var scalars = json.JoinUnmarshalers(
	json.UnmarshalFromFunc(readRate),
	json.UnmarshalFromFunc(readPercent),
	json.UnmarshalFromFunc(readFactor),
)

// readRate refuses a bare number far from 1. JSON has no plus sign, so 0.05 may mean +0.05.
func readRate(d *jsontext.Decoder, into *clock.Rate) error {
	bare := d.PeekKind() == '0'
	text, err := jsonfile.ScalarText(d)
	if err != nil {
		return err
	}
	if *into, err = clock.ParseRate(text); err != nil {
		return err
	}
	nearOne := into.Cmp(clock.Ratio(1, 2)) > 0 && into.Cmp(clock.Ratio(2, 1)) < 0
	if bare && text[0] != '-' && !nearOne {
		return fmt.Errorf(`%s is ambiguous: write "%[1]s" for that many seconds per second, `+
			`or how fast the clock is with a sign and a unit, such as "+5%%"`, text)
	}
	return nil
}

// readPercent reads the percent of a step with or without its sign, and leaves other numbers to jsonfile.
func readPercent(d *jsontext.Decoder, into *int) error {
	if jsonfile.Folded(d.StackPointer().LastToken()) != "percent" {
		return errors.ErrUnsupported
	}
	text, err := jsonfile.ScalarText(d)
	if err == nil && jsonfile.ReadInt(strings.TrimSuffix(text, "%"), into) != nil {
		return fmt.Errorf("%.40q: must be a whole number from 1 to 100", text)
	}
	return err
}

// readFactor reads lock.factor, and leaves all other strings to the default decoder.
func readFactor(d *jsontext.Decoder, into *string) (err error) {
	if d.StackDepth() != 2 || jsonfile.Folded(string(d.StackPointer())) != "/lock/factor" {
		return errors.ErrUnsupported
	}
	if *into, err = jsonfile.ScalarText(d); err != nil {
		return err
	}
	*into = input.WithoutExponent(*into)
	if _, err := FactorPPB(*into); err == nil { // a plain decimal prints as it was written
		return nil
	}
	*into, err = input.Factor(*into)
	return err
}

// keyword returns the canonical spelling of a keyword: "Non_Strict" becomes "non-strict".
func keyword[T ~string](word T) T {
	return T(strings.ReplaceAll(strings.ToLower(strings.TrimSpace(string(word))), "_", "-"))
}

// lowerKeywords brings all keywords to their canonical spelling. Names and keys are not keywords.
func (s *Scenario) lowerKeywords() {
	s.Claim = keyword(s.Claim)
	s.Lock.Kind = keyword(s.Lock.Kind)
	for i, flaw := range s.Lock.Flaws {
		s.Lock.Flaws[i] = keyword(flaw)
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		n.Expiry = keyword(n.Expiry)
		n.Persistence = keyword(n.Persistence)
		n.QuarantineOn = keyword(n.QuarantineOn)
	}
	for i, c := range s.Clients {
		s.Clients[i].ProgramClock = keyword(c.ProgramClock)
		for j, step := range c.Steps {
			c.Steps[j].Do = keyword(step.Do)
		}
	}
	for i, f := range s.Faults {
		s.Faults[i].Kind = keyword(f.Kind)
	}
	net := &s.Network
	net.Request.Delay.Law = keyword(net.Request.Delay.Law)
	net.Reply.Delay.Law = keyword(net.Reply.Delay.Law)
	for _, name := range slices.Sorted(maps.Keys(net.Paths)) {
		path := net.Paths[name]
		path.Delay.Law = keyword(path.Delay.Law)
		net.Paths[name] = path
	}
}
