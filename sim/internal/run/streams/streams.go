// Package streams lets package bubble ask more of a cluster.Stream. That package is public, so a method would have to stay for good.
package streams

// A Stream is a *cluster.Stream, whose package imports this one.
type Stream interface{ WasReset() bool }

// TimesOut is called before a write. It ends a stream that has been silent for as long as TCP sends data again, and reports
// whether it has. Package cluster sets it.
var TimesOut func(Stream) bool
