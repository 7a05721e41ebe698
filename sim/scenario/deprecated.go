package scenario

import "cmp"

// Word returns the short name of an invariant, such as "mutex", or its String if it has none.
//
// Deprecated: Use [Invariant.String].
func (i Invariant) Word() string {
	short := map[Invariant]string{
		TwoHolders: "mutex", TrustedTooLong: "sound", StaleWrite: "fence", Starvation: "live",
		WrongOwner: "own", WrongResult: "honest", LeftoverKey: "tidy",
	}
	return cmp.Or(short[i], i.String())
}
