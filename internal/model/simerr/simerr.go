// Package simerr has the errors of a run that several packages need. Package sim cannot import sim/bubble, which imports
// testing.
package simerr

import "errors"

// ErrLeft means that goroutines were left at the end of a run.
var ErrLeft = errors.New("sim: some code never ends: let it return when p.Context() ends")

// ErrStandstill is part of the error of a run in which too much happens at one instant.
var ErrStandstill = errors.New("time stands still")
