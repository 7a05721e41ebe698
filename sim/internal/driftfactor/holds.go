package driftfactor

import "fmt"

// OnlyTwoHolders begins the text of UnseenKey. A sweep that has such a note repeats this sentence in its answer.
const OnlyTwoHolders = "Only two-holders was checked for a key of p.Holds, so a deadline that is too late can pass."

// UnseenKey is the warning for a key of Process.Holds that was not found on the servers.
func UnseenKey(key string) string {
	return fmt.Sprintf("%s No server had %q as a lock of the calling process. Pass the name that Redis has, and name it "+
		"with simtest.LockKeys unless SET NX PX sets it. Or test the lock with package simlock.", OnlyTwoHolders, key)
}

// CheckUnit is the advice for a TTL that is far too long.
const CheckUnit = "check the unit of the TTL: EX and EXPIRE take seconds, and PX and PEXPIRE milliseconds"
