// Package simerr has the errors that both sim and sim/bubble export. Package sim cannot import
// sim/bubble, which imports testing.
package simerr

import "errors"

// ErrLeft means that goroutines were left at the end of a run.
var ErrLeft = errors.New("sim: some code never ends: let it return when p.Context() ends")
