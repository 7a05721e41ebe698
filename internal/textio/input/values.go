// Package input reads values and files as people and their tools write them. It accepts every
// spelling that has one meaning, and refuses the others with the cause.
package input

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
	"time"
)

// maxValue is the length in bytes of the longest value that is parsed.
const maxValue = 100

// typography replaces what word processors and web pages put into numbers.
var typography = strings.NewReplacer("\u2212", "-", "\u00a0", " ", "\u202f", " ", "\u2009", " ")

func clean(s string) string { return strings.ToLower(strings.TrimSpace(typography.Replace(s))) }

var (
	decimalNumber = regexp.MustCompile(`^(\d[\d_]*\.?[\d_]*|\.[\d_]+)(e[+-]?\d{1,3})?$`)
	thousands     = regexp.MustCompile(`^[1-9]\d{0,2}([,_' ]\d{3})+$`)
	eitherComma   = regexp.MustCompile(`(^|[^\d.])[1-9]\d{0,2},\d{3}($|\D)`)
	eitherList    = regexp.MustCompile(`^[1-9]\d\d?([, ][1-9]\d\d)+$`)
	eitherPoint   = regexp.MustCompile(`^[1-9]\d{0,2}\.\d{3}$`)
)

// separator matches a semicolon, and each comma that cannot be the decimal mark of a number: one
// after a unit, before anything but a digit, or in a number that has a mark already.
var separator = regexp.MustCompile(`;|[^\d +-] *,|\d +,|,\D|[.,][\d_]*,|,[\d_]*\.|e[+-]?\d+,|/.*,.*/`)

func listError(s string) error {
	return fmt.Errorf("%.40q is a list, and only one value is allowed here", s)
}

// withPoints cleans s and turns its decimal commas into points.
func withPoints(s string) (string, error) {
	if separator.MatchString(clean(s)) {
		return "", listError(s)
	}
	if eitherComma.MatchString(s) {
		return "", fmt.Errorf("%.40q is ambiguous: the comma may mark thousands or decimals; drop it or use a point", s)
	}
	return strings.ReplaceAll(clean(s), ",", "."), nil
}

// decimal parses an unsigned decimal number exactly. It returns nil if s is none.
func decimal(s string) *big.Rat {
	s = strings.TrimSpace(s)
	if len(s) > maxValue || !decimalNumber.MatchString(s) {
		return nil
	}
	r, _ := new(big.Rat).SetString(s)
	return r
}

// A Proportion is a number such as "0.01", "-1/12", "1 %" or "+200ppm".
type Proportion struct {
	Value   *big.Rat // nil if the text is no proportion
	HasSign bool
	HasUnit bool
}

// ParseProportion parses a proportion. The error is for ambiguous text only: for text that is no
// proportion, the caller knows better what to suggest.
func ParseProportion(s string) (Proportion, error) {
	var p Proportion
	text, err := withPoints(s)
	if err != nil {
		return p, err
	}
	scale := int64(1)
	for unit, parts := range map[string]int64{"%": 100, "ppm": 1e6, "ppb": 1e9} {
		if number, ok := strings.CutSuffix(text, unit); ok {
			text, scale, p.HasUnit = number, parts, true
			break
		}
	}
	if number, ok := strings.CutPrefix(text, "-"); ok {
		text, scale, p.HasSign = number, -scale, true
	} else {
		text, p.HasSign = strings.CutPrefix(text, "+")
	}
	above, below, isFraction := strings.Cut(text, "/")
	if !isFraction {
		below = "1"
	}
	num, den := decimal(above), decimal(below)
	if num != nil && den != nil && den.Sign() > 0 {
		p.Value = num.Quo(num, den.Mul(den, big.NewRat(scale, 1)))
	}
	return p, nil
}

// ppb returns a proportion from 0 to below 1 in parts per billion. It rounds up, which is the safe
// direction for both a drift factor and a bound on drift.
func (p Proportion) ppb() (int64, bool) {
	if p.Value == nil || p.Value.Sign() < 0 || p.Value.Cmp(big.NewRat(1e9-1, 1e9)) > 0 {
		return 0, false
	}
	scaled := new(big.Rat).Mul(p.Value, big.NewRat(1e9, 1))
	ppb := new(big.Int).Quo(scaled.Num(), scaled.Denom()).Int64()
	if !scaled.IsInt() {
		ppb++
	}
	return ppb, true
}

// Factor parses a drift factor such as "1%", ".01" or "1e-2", and returns it as a plain decimal: "0.01".
func Factor(s string) (string, error) {
	p, err := ParseProportion(s)
	if err != nil {
		return "", err
	}
	ppb, ok := p.ppb()
	if !ok {
		return "", fmt.Errorf(`%.40q: must be from 0 to below 1, such as "0.01" or "1%%"`, s)
	}
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("0.%09d", ppb), "0"), "."), nil
}

// WithoutExponent returns a drift factor such as "2e-06" as a plain decimal: "0.000002". It returns any other text as
// it is.
func WithoutExponent(factor string) string {
	hasExponent := strings.ContainsAny(factor, "eE") && decimalNumber.MatchString(strings.ToLower(factor))
	if !hasExponent {
		return factor
	}
	plain, err := Factor(factor)
	if err != nil {
		return factor
	}
	return plain
}

// Share parses a proportion below 1, such as "200ppm", "±5 %" or "1/12", in parts per billion.
func Share(s string) (int64, error) {
	p, err := ParseProportion(strings.NewReplacer("±", "+", "+/-", "+", "+-", "+").Replace(s))
	if err != nil {
		return 0, err
	}
	ppb, ok := p.ppb()
	if !ok {
		return 0, fmt.Errorf(`%.40q: must be from 0 to below 100%%, such as "200ppm", "5%%" or "0.05"`, s)
	}
	return ppb, nil
}

// Drift is Share for a bound on how fast or slow a clock runs. It also takes a rate with its direction, as chrony prints
// it: "-12.5ppm" or "12.5 ppm slow". That needs its unit, because chrony's logs have bare numbers that mean ppm.
func Drift(s string) (int64, error) {
	if match := directedRate.FindStringSubmatch(clean(s)); match != nil {
		s = match[1]
	}
	return Share(s)
}

var directedRate = regexp.MustCompile(`^-?([\d.].*(?:ppm|ppb|%))(?: *slow| *fast)?$`)

// Count parses a whole number such as "10000", "10,000", "10k", "1.5M" or "1e4". Leading zeros do
// not make it octal. "50,100" may well be a list, and is refused; "1,500" has thousands.
func Count(s string) (uint64, error) {
	text := strings.TrimPrefix(clean(s), "+")
	if eitherPoint.MatchString(text) {
		return 0, fmt.Errorf("%.40q is ambiguous: the point may mark thousands or decimals; write digits only", s)
	}
	if eitherList.MatchString(text) {
		return 0, fmt.Errorf("%.40q is ambiguous: it may be a list or have thousands; write one number, in digits only", s)
	}
	if thousands.MatchString(text) {
		text = strings.NewReplacer(",", "", "_", "", "'", "", " ", "").Replace(text)
	}
	if strings.ContainsAny(text, ",;") {
		return 0, fmt.Errorf("%.40q: must be one whole number, and not a list or a fraction", s)
	}
	scale := int64(1)
	for suffix, times := range map[string]int64{"k": 1e3, "m": 1e6, "g": 1e9} {
		if number, ok := strings.CutSuffix(text, suffix); ok {
			text, scale = number, times
			break
		}
	}
	if n := decimal(text); n != nil {
		n.Mul(n, big.NewRat(scale, 1))
		if n.IsInt() && n.Num().IsUint64() {
			return n.Num().Uint64(), nil
		}
	}
	return 0, fmt.Errorf("%.40q: must be a whole number from 0 to 2^64-1, such as 500, 10k or 1M", s)
}

// unitOf returns the unit of time with that name, or 0.
func unitOf(name string) time.Duration {
	switch name {
	case "ns", "nsec", "nanosecond", "nanoseconds":
		return time.Nanosecond
	case "us", "\u00b5s", "\u03bcs", "usec", "microsecond", "microseconds":
		return time.Microsecond
	case "ms", "msec", "msecs", "millis", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	}
	return 0
}

var durationTerm = regexp.MustCompile(`^ *(\d+\.?\d*|\.\d+) *(\pL*)`)

// Duration parses what time.ParseDuration does, and also "10 s", "5min", "1 Hour 30 min" and "2d".
// Terms with a space between them must have falling units, because "10s 30s" is a list.
func Duration(s string) (time.Duration, error) {
	const advice = `write it as "10s", "1.5ms" or "1m30s"; the units are ns, us, ms, s, m, h and d`
	if d, err := time.ParseDuration(strings.TrimSpace(s)); err == nil {
		return d, nil
	}
	text, err := withPoints(s)
	if err != nil {
		return 0, err
	}
	text, negative := strings.CutPrefix(text, "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	sum, previous := new(big.Rat), time.Duration(math.MaxInt64)
	for more := true; more; more = text != "" {
		term := durationTerm.FindStringSubmatch(text)
		if term == nil || len(text) > maxValue {
			return 0, fmt.Errorf("invalid duration %.40q: %s", s, advice)
		}
		number, unit := decimal(term[1]), term[2]
		switch {
		case unit == "":
			return 0, fmt.Errorf("missing unit in duration %.40q: %s", s, advice)
		case unitOf(unit) == 0:
			return 0, fmt.Errorf("unknown unit %q in duration %.40q: %s", unit, s, advice)
		case text[0] == ' ' && unitOf(unit) >= previous:
			return 0, listError(s)
		}
		previous = unitOf(unit)
		sum.Add(sum, number.Mul(number, big.NewRat(int64(unitOf(unit)), 1)))
		text = text[len(term[0]):]
	}
	if negative {
		sum.Neg(sum)
	}
	ns := new(big.Int).Quo(sum.Num(), sum.Denom())
	if !ns.IsInt64() {
		return 0, fmt.Errorf("duration %.40q is out of range: the limit is 292 years", s)
	}
	return time.Duration(ns.Int64()), nil
}
