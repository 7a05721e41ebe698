package overlay

import "strings"

// UserFlags returns the flags that the user has in GOFLAGS.
func (b *Build) UserFlags() []string { return strings.Fields(b.goflags) }
