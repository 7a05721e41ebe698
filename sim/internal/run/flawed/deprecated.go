package flawed

// A Flaw is the name of a bug.
//
// Deprecated: Use string.
type Flaw = string
