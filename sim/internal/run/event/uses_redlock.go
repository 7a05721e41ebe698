package event

// A Verdict is a verdict.Verdict, whose package imports this one.
type Verdict interface{ OK() bool }

// UsesRedlock reports whether the clients have used the lock of package redlock, or the scenario's flawed copy of it.
// Otherwise the scenario's drift factor and drift buffer say nothing about their code. Package verdict sets it.
var UsesRedlock func(Verdict) bool
