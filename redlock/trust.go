package redlock

import (
	"time"
)

// The defaults of a lock. internal/lease/validity.go has the drift formula and its reasons.
const (
	DefaultDriftPPB    = billion / 100 // a drift factor of 0.01, in parts per billion
	DefaultDriftBuffer = 2 * time.Millisecond
)
