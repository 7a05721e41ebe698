package driftfactor

// A bare number would not tell a user what to do with a factor, or when it stops being safe. This file writes an answer as
// the option to paste, the checklist of premise.go, the reason, and a hint. For "replay tune --drift 1% --ttl 10s":
//
//	redlock.WithClockDriftFactor(0.02) // leaves 9.79s of 10s
//
//	Safe for any TTL if, on every server and client:
//	  - ...
//	Why:  A server may gain 100ms while the holder loses 100ms: 0.02 of the TTL.
//	Note: If a time daemon runs, add --clock.

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"driftlock/clock"
	"driftlock/redlock"
	"driftlock/sim/internal/base/arith"
	"driftlock/sim/internal/base/prose"
)

// WriteAssumptions writes the paragraphs of Question.Assumptions, and an empty line after the last.
func WriteAssumptions(w io.Writer, paragraphs []string) {
	for _, text := range paragraphs {
		prose.Para(w, "Assumed: ", text)
	}
	if len(paragraphs) > 0 {
		fmt.Fprintln(w)
	}
}

// String returns about ten lines: the options to copy, the checklist of its conditions, and the reason.
func (a Answer) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n%s\n", a.option(), a.questionSet().checklist(a.claim()))
	prose.Para(&b, "Why:  ", a.reason()+a.aboutRate()+a.aboutReserve())
	if hint := a.hint(); hint != "" {
		prose.Para(&b, "Note: ", hint)
	}
	return b.String()
}

// option returns the line to copy, with what the factor costs.
func (a Answer) option() string {
	line := fmt.Sprintf("redlock.WithClockDriftFactor(%v)", a.Factor)
	if a.Buffer != redlock.DefaultDriftBuffer {
		line += fmt.Sprintf(", redlock.WithClockDriftBuffer(%s)", literal(a.Buffer))
	}
	line += fmt.Sprintf(" // leaves %v of %v", roundedDown(a.Usable), exact(a.TTL))
	if a.Assumed.TTL {
		line += " (no --ttl given)"
	}
	return line
}

// reason says how much of the TTL the worst clocks take.
func (a Answer) reason() string {
	if a.Blackout > 0 {
		const format = "A holder may stand still for %v while a server catches up by as much. With all else, that is %v%s"
		return fmt.Sprintf(format, exact(a.Blackout), short(a.lostToClocks()), a.shareOfTTL())
	}
	if a.Step > 0 {
		return a.reasonWithSteps()
	}
	if a.reliesOnSlew() && a.countsBuffer() {
		const format = "A server may gain %v while the holder loses %[1]v. In a longer TTL, corrections move each by up to %v%s"
		return fmt.Sprintf(format, short(a.Shift), exact(Swing(a.Error)), a.shareOfTTL())
	}
	if a.Error == 0 || a.reliesOnSlew() {
		return fmt.Sprintf("A server may gain %v while the holder loses %[1]v%s", short(a.Shift), a.shareOfTTL())
	}
	sum := "That is"
	if a.Drift > 0 {
		sum = "With their drift, that is"
	}
	const format = "A server's clock may go from %v behind to %[1]v ahead, and the holder's the other way. " +
		"%s %v%s"
	return fmt.Sprintf(format, exact(a.Error), sum, short(2*a.Shift), a.shareOfTTL())
}

// reasonWithSteps is the reason for clocks that also step. Within a clock error, only a holder's steps add to the loss.
func (a Answer) reasonWithSteps() string {
	if a.Error == 0 || a.reliesOnSlew() || a.ApartFromSteps {
		const format = "A server may gain %v and step ahead by %v, while the holder loses %[1]v. That is %[3]v%[4]s"
		return fmt.Sprintf(format, short(a.Shift), exact(a.Step), short(a.lostToClocks()), a.shareOfTTL())
	}
	const format = "A server may gain %v while the holder loses as much, and %v more that its steps hide. That is %v%s"
	return fmt.Sprintf(format, short(a.Shift), exact(a.Step), short(a.lostToClocks()), a.shareOfTTL())
}

// shareOfTTL ends the sentence about the time that the clocks take, with the part of it that is left for the factor.
func (a Answer) shareOfTTL() string {
	share := min(a.shareForFactor(), a.Factor)
	switch {
	case !a.countsBuffer():
		return fmt.Sprintf(": %v of the TTL.", share)
	case share == 0:
		return ". The buffer covers all of that."
	}
	return fmt.Sprintf(". The buffer covers %v, and the rest is %v of the TTL.", exact(a.spareBuffer()), share)
}

// aboutRate returns a sentence, after a space, if the user may expect a large buffer to cover a rate.
func (a Answer) aboutRate() string {
	hasRate := a.Drift > 0 || a.AnyError
	if !hasRate || a.Buffer <= redlock.DefaultDriftBuffer || a.Factor <= defaultFactor || a.Factor < a.shareForFactor() {
		return ""
	}
	return " A buffer cannot replace the factor for a clock that runs fast or slow, because that error grows with the TTL."
}

// aboutReserve returns a sentence, after a space, if the factor is not the share that the clocks take.
func (a Answer) aboutReserve() string {
	switch {
	case a.Factor < a.shareForFactor():
		return " The factor counts on the buffer too."
	case a.Factor == a.shareForFactor(), a.Factor == defaultFactor && a.countsBuffer():
		return ""
	case a.Factor == defaultFactor:
		return " The lock's default covers that, so keep it."
	case a.Buffer < arith.ExpiryRounding:
		return " The factor must also cover Redis' rounding."
	}
	return " The factor adds a reserve for Redis' rounding."
}

// hint returns one line on why the conditions may not be met, or on how to need a smaller factor. It may be "".
func (a Answer) hint() string {
	limited, unbounded := a.withClock("chrony-limited").Factor(), a.unbounded().Factor()
	name := a.Caller.names()
	switch {
	case a.Error == 0:
		return "If a time daemon runs, add " + name.clock + "."
	case a.reliesOnSlew() && a.Clock.Name == "chrony" && limited < a.Factor:
		return fmt.Sprintf("With two more settings, %v is enough: see %s.", limited, name.limitedChrony)
	case !a.questionSet().reliesOnError():
		return a.aboutBuffer()
	case a.AssumesStepThreshold():
		return a.unensuredBound()
	case a.Assumed.Error:
		return fmt.Sprintf("Give your own bound as %s. %s needs none.", name.clockError, name.limitedChrony)
	case a.Clock.Slew > 0 && a.Drift > a.Clock.Slew-oscillator:
		return fmt.Sprintf("%s cannot keep a clock that drifts by %v within %v.", a.Clock.Name, Share(a.Drift), short(a.Error))
	case unbounded != 0:
		return fmt.Sprintf("An alert cannot enforce that bound. Without it, %s needs %v.", a.Clock.Name, unbounded)
	}
	return "An alert cannot enforce that bound. " + name.limitedChrony + " needs none."
}

// aboutBuffer returns one line if a buffer could take over steps and blackouts, which make up most of the factor.
func (a Answer) aboutBuffer() string {
	buffered := a.withBuffer()
	factor := buffered.Factor()
	if a.stepsAndStops() == 0 || a.spareBuffer() > 0 || factor == 0 || 2*factor >= a.Factor {
		return ""
	}
	return fmt.Sprintf("A factor of %v with %s %v leaves more of longer TTLs.", factor, a.Caller.names().buffer, exact(buffered.Buffer))
}

// A Share is a drift or another proportion, in parts per billion.
type Share int64

// String returns the share exactly, as in "200ppm" or "1%".
func (s Share) String() string {
	if s < 1e6 {
		return strconv.FormatFloat(float64(s)/1e3, 'f', -1, 64) + "ppm"
	}
	return strconv.FormatFloat(float64(s)/1e7, 'f', -1, 64) + "%"
}

// roundedDown writes a duration with three digits, and never more than it is.
func roundedDown(d time.Duration) string {
	unit := time.Nanosecond
	for d/unit >= 1000 {
		unit *= 10
	}
	return exact(d.Truncate(unit))
}

// literal writes a duration exactly, as Go code.
func literal(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d%time.Second == 0:
		return fmt.Sprintf("%d*time.Second", d/time.Second)
	case d%time.Millisecond == 0:
		return fmt.Sprintf("%d*time.Millisecond", d/time.Millisecond)
	case d%time.Microsecond == 0:
		return fmt.Sprintf("%d*time.Microsecond", d/time.Microsecond)
	}
	return fmt.Sprintf("%d*time.Nanosecond", d)
}

// short writes a duration with about three digits, such as "29.7s" or "1m".
func short(d time.Duration) string {
	return arith.Span(clock.Duration(arith.Near(int64(d), int64(d))))
}
