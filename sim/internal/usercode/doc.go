// Package usercode has no code. Its folders are what other people's code needs to run in the simulator as it is.
// Package bubble, in the folder driver, connects them to a run.
//
//	scheduler  runs goroutines on simulated machines, one at a time
//	variables  chooses the package variables that each program has for itself
//	tcp        the connections between machines
//	redis      the connections, commands, keys and scripts of a simulated Redis
//	sql        real PostgreSQL and MySQL servers as simulated hosts
//
// Packages sim, tune and replay import none of it.
package usercode
