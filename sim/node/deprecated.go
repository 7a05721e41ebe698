package node

import "driftlock/redlock"

// QuarantineOn names the clock that measures a quarantine.
//
// Deprecated: Use string.
type QuarantineOn = string

// Deprecated: Use the value on the right.
const (
	OnBoot        = "boot"
	OnWall        = "wall"
	OpExtendOrSet = OpExtendOrAcquire
	OpSetForGood  = OpAcquireForever
	Prolongs      = ChangesTTL
)

// Word returns the name that an operation has in recorded histories.
//
// Deprecated: Use [OpName].
func Word(op redlock.Op) string {
	switch op {
	case OpExtendOrAcquire:
		return "extend or set"
	case OpAcquireForever:
		return "set for good"
	}
	return OpName(op)
}
