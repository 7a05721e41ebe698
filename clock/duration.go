package clock

import (
	"time"

	"driftlock/internal/textio/input" // Not simulated: text is parsed before a run.
)

// A Duration is a time.Duration that is written as "10s" in JSON.
type Duration time.Duration

// String returns the duration as package time writes it, such as "1.5ms".
func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads what time.ParseDuration reads, and also spellings such as "10 s", "5min" and "2d".
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := input.Duration(string(text))
	if err != nil {
		return err
	}
	*d = Duration(v)
	return nil
}
