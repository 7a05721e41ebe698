package driftfactor

import (
	"math"
	"strconv"
	"strings"
	"time"

	"driftlock/clock"
)

// A Sample is the margin at one value of an axis.
type Sample struct {
	Text   string          // the value, such as "200ppm" or "10s"
	Number float64         // its place on the axis
	Margin *clock.Duration // nil if it was not measured
}

// A Zero is where the straight line between two samples has a margin of zero. Its Text is rounded toward the sample whose
// margin is not negative, so that a user who copies the number is on the safe side.
type Zero struct {
	From, To Sample
	Number   float64
	Text     string // such as "38.9ms"; "" if the values are no quantities, as with "linear" and "exponential"
}

// Zeros returns each change of sign between two samples that have no other measured one between them.
func Zeros(samples []Sample) (zeros []Zero) {
	var last Sample
	for _, s := range samples {
		if s.Margin == nil {
			continue
		}
		if last.Margin != nil && (*last.Margin < 0) != (*s.Margin < 0) {
			part := float64(*last.Margin) / float64(*last.Margin-*s.Margin)
			number := last.Number + (s.Number-last.Number)*part
			zeros = append(zeros, Zero{From: last, To: s, Number: number, Text: textBetween(last, s, part)})
		}
		last = s
	}
	return zeros
}

// textBetween writes the value that lies a part of the way between two others. A stored sweep has no types of its axes,
// so the unit comes from the texts.
func textBetween(from, to Sample, part float64) string {
	a, isA := parse(from.Text)
	b, isB := parse(to.Text)
	if !isA || !isB || a.amount == b.amount {
		return ""
	}
	unit := a.unit
	if unit == "" || part > 0.5 && b.unit != "" { // a zero may lack its unit
		unit = b.unit
	}
	value := a.amount + (b.amount-a.amount)*part
	step := math.Pow(10, math.Floor(math.Log10(math.Abs(b.amount-a.amount)))-2) // three digits of the distance
	const noise = 1e-6                                                          // of floating point, in steps
	if largerIsSafe := (a.amount < b.amount) == (*from.Margin < 0); largerIsSafe {
		value = math.Ceil(value/step-noise) * step
	} else {
		value = math.Floor(value/step+noise) * step
	}
	if unit == nanoseconds {
		return time.Duration(math.Round(value)).String()
	}
	const exactDigits = 12 // the further ones are errors of floating point
	value, _ = strconv.ParseFloat(strconv.FormatFloat(value/sizes[unit], 'g', exactDigits, 64), 64)
	return strconv.FormatFloat(value, 'f', -1, 64) + unit
}

// A quantity has its amount in nanoseconds, in parts per billion, or as it was written without a unit.
type quantity struct {
	amount float64
	unit   string
}

const nanoseconds = "ns"

// sizes has the units of all quantities but durations.
var sizes = map[string]float64{"": 1, "ppb": 1, "ppm": 1e3, "%": 1e7}

func parse(text string) (q quantity, ok bool) {
	digits := strings.TrimRight(text, "pbm%")
	unit := text[len(digits):]
	if n, err := strconv.ParseFloat(digits, 64); err == nil && sizes[unit] != 0 {
		return quantity{n * sizes[unit], unit}, !math.IsNaN(n) && !math.IsInf(n, 0)
	}
	d, err := time.ParseDuration(text)
	return quantity{float64(d), nanoseconds}, err == nil
}
