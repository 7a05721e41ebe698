// Package service has no code. Its folders are the platform on which package simtest runs a service as it is, with its
// goroutines, timers and connections:
//
//	bubble       the two drivers that run such code; start here
//	scheduler    runs goroutines on simulated machines, one at a time
//	variables    chooses the package variables that each program has for itself
//	contexttree  keeps a test's contexts usable in a run
//	tcp          the connections between machines
//	serving      the server's end of a connection to Redis
//	redis        the commands, keys and scripts of a simulated Redis
//	sql          real PostgreSQL and MySQL servers as simulated hosts
//
// Packages sim, tune and replay import none of it.
package service
