// Package cli lets cobra commands read flags as people write them, and keeps old spellings working.
package cli

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"driftlock/internal/textio/input"

	"github.com/spf13/pflag"
)

// Count adds a flag for a number such as 500, 10k or 1e4.
func Count(fl *pflag.FlagSet, p *uint64, name string, value uint64, usage string) {
	*p = value
	fl.Var((*count)(p), name, usage)
}

type count uint64

func (c *count) Type() string   { return "N" }
func (c *count) String() string { return strconv.FormatUint(uint64(*c), 10) }

func (c *count) Set(text string) error {
	n, err := input.Count(text)
	if err != nil {
		if prefixed, e := strconv.ParseUint(text, 0, 64); e == nil { // such as 0x1f
			n, err = prefixed, nil
		}
	}
	*c = count(n)
	return err
}

// Duration adds a flag for a time such as 10s, "10 s" or 5min.
func Duration(fl *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	fl.Var((*duration)(p), name, usage)
}

type duration time.Duration

func (d *duration) Type() string { return "duration" }

func (d *duration) String() string {
	if *d == 0 {
		return "0" // which the help does not show as a default
	}
	return time.Duration(*d).String()
}

func (d *duration) Set(text string) error {
	length, err := parseLength(text)
	*d = duration(length)
	return err
}

func parseLength(text string) (time.Duration, error) {
	length, err := input.Duration(text)
	if err == nil && length < 0 {
		return 0, errors.New("must not be negative")
	}
	return length, err
}

// Keyword returns a name in its plain form: "Chrony_Slew" becomes "chrony-slew".
func Keyword(name string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimSpace(name)), "_", "-")
}
