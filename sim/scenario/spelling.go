package scenario

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"driftlock/clock"
	"driftlock/internal/input" // Not simulated: text is parsed before a run.

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// lenient matches field names in any letter case, and reads each scalar with or without quotes.
var lenient = json.JoinOptions(
	json.MatchCaseInsensitiveNames(true),
	json.WithUnmarshalers(json.JoinUnmarshalers(
		scalar(readDuration),
		json.UnmarshalFromFunc(readRate),
		json.UnmarshalFromFunc(readPercent),
		scalar(readInt[int]),
		scalar(readInt[int64]),
		scalar(readUint),
		scalar(readBool),
		json.UnmarshalFromFunc(readFactor),
	)),
)

// scalarText reads the next string or number. It leaves other values to the default decoder.
func scalarText(d *jsontext.Decoder) (string, error) {
	if kind := d.PeekKind(); kind != '"' && kind != '0' {
		return "", errors.ErrUnsupported
	}
	token, err := d.ReadToken()
	return token.String(), err
}

func scalar[T any](read func(text string, into T) error) *json.Unmarshalers {
	return json.UnmarshalFromFunc(func(d *jsontext.Decoder, into T) error {
		text, err := scalarText(d)
		if err != nil {
			return err
		}
		return read(text, into)
	})
}

func readDuration(text string, into *clock.Duration) error { return into.UnmarshalText([]byte(text)) }

// readRate refuses a bare number far from 1. JSON has no plus sign, so 0.05 may mean +0.05.
func readRate(d *jsontext.Decoder, into *clock.Rate) error {
	bare := d.PeekKind() == '0'
	text, err := scalarText(d)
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

// readPercent reads the percent of a step with or without its sign, and leaves other numbers to readInt.
func readPercent(d *jsontext.Decoder, into *int) error {
	if folded(d.StackPointer().LastToken()) != "percent" {
		return errors.ErrUnsupported
	}
	text, err := scalarText(d)
	if err == nil && readInt(strings.TrimSuffix(text, "%"), into) != nil {
		return fmt.Errorf("%.40q: must be a whole number from 1 to 100", text)
	}
	return err
}

func readUint(text string, into *uint64) (err error) {
	*into, err = input.Count(text)
	return err
}

// readInt accepts negative numbers, so that Check can say which range is allowed.
func readInt[T int | int64](text string, into *T) error {
	digits, negative := strings.CutPrefix(text, "-")
	n, err := input.Count(digits)
	if T(n) < 0 || uint64(T(n)) != n {
		return fmt.Errorf("%.40q is too large", text)
	}
	*into = T(n)
	if negative {
		*into = -*into
	}
	return err
}

func readBool(text string, into *bool) error {
	switch keyword(text) {
	case "true", "yes", "on", "1":
		*into = true
	case "false", "no", "off", "0":
		*into = false
	default:
		return fmt.Errorf("got %.40q, want true or false", text)
	}
	return nil
}

// readFactor reads lock.factor, and leaves all other strings to the default decoder.
func readFactor(d *jsontext.Decoder, into *string) (err error) {
	if d.StackDepth() != 2 || folded(string(d.StackPointer())) != "/lock/factor" {
		return errors.ErrUnsupported
	}
	if *into, err = scalarText(d); err != nil {
		return err
	}
	if _, err := FactorPPB(*into); err == nil { // a plain decimal prints as it was written
		return nil
	}
	*into, err = input.Factor(*into)
	return err
}

// folded returns the form in which the decoder compares field names.
func folded(name string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "").Replace(name))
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
