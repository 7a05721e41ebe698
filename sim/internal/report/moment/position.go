package moment

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"driftlock/internal/textio/input"
)

// A Position is a place in a trace: a step such as 20, or a true time such as 9.5s. It is a pflag.Value.
type Position struct {
	Step int
	Time time.Duration
	text string
}

// Type names the value in help texts.
func (p *Position) Type() string { return "STEP|TIME" }

// String returns the position as it was written, or "" if it was never set.
func (p *Position) String() string { return p.text }

var (
	asInTrace = regexp.MustCompile(`\.\d{6}s?$`)
	decimal   = regexp.MustCompile(`^\d*\.\d*$`)
)

// Instant returns the time in nanoseconds. A trace cuts its times off after six decimals, so a time that is written like
// that stands for the end of its microsecond, and includes the line of the trace.
func (p *Position) Instant() int64 {
	if asInTrace.MatchString(p.text) {
		return int64(p.Time + time.Microsecond - 1)
	}
	return int64(p.Time)
}

// IsTime reports whether the position is set, and is a time. Step 0 is the time 0.
func (p *Position) IsTime() bool { return p.text != "" && p.Step == 0 }

// Set reads a step or a time. A number with a decimal point is in seconds, as in a trace.
func (p *Position) Set(text string) error {
	*p = Position{text: text}
	if decimal.MatchString(text) {
		text += "s"
	}
	step, notStep := input.Count(strings.TrimPrefix(text, "#"))
	at, notTime := input.Duration(text)
	isTime := notTime == nil && at >= 0
	switch {
	case isTime && (notStep != nil || strings.HasSuffix(text, "m")): // 5m is minutes, and 5M steps
		p.Time = at
	case notStep == nil:
		p.Step = int(min(step, 1<<31-1))
	default:
		return errors.New("write one step such as 20, or one time such as 9.5s")
	}
	return nil
}
