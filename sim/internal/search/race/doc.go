// Package race finds races among the actions of simtest.Repeat. A drawn sequence rarely has a conflicting action inside a
// delay, and a look at the result afterwards. So the search writes those sequences itself.
//
// Take a cache. "get" misses, reads the database and fills the cache. "put" writes the database and deletes the cached value:
//
//	u1  get(1)   GET, SELECT ................ the reply is held ............... SET, with the old value
//	u2                          put(1)   UPDATE, DEL
//	u1                                                                              get(1): the old value
//
// A script keeps a run without faults up to one call, injects a fault into that call, and replaces all later actions. It
// has one of three forms:
//
//	single    any fault at the call
//	inside    the reply is held while a conflicting action runs, or a call of a background worker
//	straggle  the request is held until its own action has given up and a conflicting one is done, or a twin is about to send the same
//
// The conflicting action is a later one of the same run, or a twin: another process repeats the steps of the affected one.
// For the call of a worker, it may also be an earlier action again. Each script ends with an audit, which calls each action
// with the affected arguments, at once and a TTL later. Only half of the scripts for a worker's copy have one.
//
// conflict.go says when two calls conflict. trace.go keeps what a run has shown, and candidates.go and workers.go turn that into
// candidates. script.go and audit.go write a candidate's scenario, and search.go decides which is next.
package race
