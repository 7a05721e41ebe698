// Package base has no code. Its folders are what the public data, such as package scenario, shares with the engine: exact
// arithmetic, random numbers, the kinds of fault and of lock operation, and the reading and wording of text. They lie below
// both, so none of them knows a scenario or a run.
package base
